//! Names of nodes, compared as in `synchronous_standby_names`: not case-sensitive.

/// An ordered set of names.
#[derive(Debug, Clone, Default)]
pub struct Names(Vec<String>);

impl Names {
    pub fn contains(&self, name: &str) -> bool {
        self.0.iter().any(|other| other.eq_ignore_ascii_case(name))
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &String> {
        self.0.iter()
    }

    /// The number of names that are not in `other`.
    pub fn outside(&self, other: &Names) -> usize {
        self.0.iter().filter(|name| !other.contains(name)).count()
    }

    /// The number of names in either set.
    pub fn with(&self, other: &Names) -> usize {
        self.len() + other.outside(self)
    }

    pub fn into_vec(self) -> Vec<String> {
        self.0
    }
}

impl<S: Into<String>> FromIterator<S> for Names {
    fn from_iter<I: IntoIterator<Item = S>>(names: I) -> Names {
        let mut set = Names::default();
        for name in names.into_iter().map(Into::into) {
            if !set.contains(&name) {
                set.0.push(name);
            }
        }
        set.0.sort();
        set
    }
}

impl PartialEq for Names {
    fn eq(&self, other: &Names) -> bool {
        self.outside(other) == 0 && other.outside(self) == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_not_case_sensitive() {
        let names: Names = ["pg2", "PG1", "pg1"].into_iter().collect();
        assert_eq!(names.iter().collect::<Vec<_>>(), ["PG1", "pg2"]);
        assert_eq!(names, ["Pg2", "pg1"].into_iter().collect());
        assert_ne!(names, ["pg2"].into_iter().collect());
        let other = ["pg3", "pG2"].into_iter().collect();
        assert_eq!((names.outside(&other), names.with(&other)), (1, 3));
    }
}
