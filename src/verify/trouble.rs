//! Why an action could not be tried.

use labrun_lab::expr::ExprError;
use labrun_lab::model::{OptionError, Text};

/// Why an action could not be tried.
#[derive(Debug, Clone, PartialEq)]
pub enum Trouble {
    /// The target does not exist (yet): the system under test is not in the expected state.
    NotThere(Text),
    /// An expression of the step has no value.
    NoValue(Text),
    /// An infrastructure error.
    Infra(Text),
    /// The submission lacks the file or the service, so waiting is useless.
    Absent(Text),
    /// The submission has something that labrun cannot run.
    Unsupported(Text),
}

impl Trouble {
    /// Its description.
    pub fn into_text(self) -> Text {
        let (Self::NotThere(why) | Self::NoValue(why) | Self::Infra(why) | Self::Absent(why) | Self::Unsupported(why)) =
            self;
        why
    }
}

impl From<ExprError> for Trouble {
    fn from(error: ExprError) -> Trouble {
        Trouble::NoValue(Text::of(&error))
    }
}

impl From<OptionError> for Trouble {
    fn from(error: OptionError) -> Trouble {
        match error {
            OptionError::NoValue(error) => error.into(),
            OptionError::Invalid { message, .. } => Trouble::NoValue(message),
        }
    }
}
