//! The filters, tests and functions of expressions and templates. A test compares the lists with
//! minijinja.

/// A filter: `VALUE | NAME`.
#[derive(Debug, Clone, Copy)]
pub struct Filter {
    /// Its name, followed by other names for the same filter.
    pub names: &'static [&'static str],
    /// What it returns, for the reference.
    pub about: &'static str,
    /// The type of its result.
    pub gives: Gives,
    /// The names among its arguments.
    pub reads: Reads,
    /// Its named arguments, except for `attribute`.
    pub keywords: &'static [&'static str],
}

/// The type of a filter's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gives {
    /// That of the value.
    Same,
    /// A list of the value's items.
    Items,
    /// One of the value's items.
    Item,
    /// A list with a field of each item, or with each item after a filter.
    Mapped,
    /// The groups of a regular expression.
    Match,
    /// A list of lists of the value's items.
    Batches,
    /// A list of pairs of a key and its value.
    Pairs,
    /// A list of groups of the value's items.
    Groups,
    /// That of the value or of the first argument.
    Either,
    /// `true` or `false`.
    Bool,
    /// A number.
    Number,
    /// A text.
    Text,
    /// A list of texts.
    Texts,
    /// Any value.
    Any,
}

/// The arguments of a filter that are names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reads {
    /// None.
    Nothing,
    /// `attribute`, a field of the value's items; it can also be written without its name, at this position.
    Attribute(Option<usize>),
    /// A field of the value's items, and a test for it.
    AttributeAndTest,
    /// A test for the value's items.
    Test,
    /// `attribute`, or a filter for the value's items.
    AttributeOrFilter,
    /// A regular expression, whose groups can have names.
    Pattern,
}

/// A test: `VALUE is NAME`.
#[derive(Debug, Clone, Copy)]
pub struct Test {
    /// Its name, followed by other names for the same test.
    pub names: &'static [&'static str],
    /// When it is true, for the reference.
    pub about: &'static str,
}

/// A function: `NAME(…)`.
#[derive(Debug, Clone, Copy)]
pub struct Function {
    /// Its name.
    pub name: &'static str,
    /// What it returns, for the reference.
    pub about: &'static str,
    /// Whether its arguments without a name are names of evidence.
    pub names_evidence: bool,
}

/// The filters and functions of a kind of text. All texts have the same tests.
#[derive(Debug, Clone, Copy)]
pub struct Language {
    /// The filters in addition to [`FILTERS`].
    pub filters: &'static [Filter],
    /// The functions in addition to [`FUNCTIONS`].
    pub functions: &'static [Function],
}

/// The language of a lab's and a check's texts.
pub const LAB: Language = Language { filters: &[], functions: &[] };
/// The language of the report's templates.
pub const REPORT: Language = Language { filters: REPORT_FILTERS, functions: REPORT_FUNCTIONS };
/// The language of the templates for configuration files.
pub const CONFIG: Language = Language { filters: CONFIG_FILTERS, functions: &[] };

impl Language {
    /// All filters.
    pub fn all_filters(self) -> impl Iterator<Item = &'static Filter> {
        FILTERS.iter().chain(self.filters)
    }

    /// All functions.
    pub fn all_functions(self) -> impl Iterator<Item = &'static Function> {
        FUNCTIONS.iter().chain(self.functions)
    }

    /// The filter with this name.
    pub fn filter(self, name: &str) -> Option<&'static Filter> {
        self.all_filters().find(|filter| filter.names.contains(&name))
    }

    /// The function with this name.
    pub fn function(self, name: &str) -> Option<&'static Function> {
        self.all_functions().find(|function| function.name == name)
    }
}

/// Whether there is a test with this name.
pub fn is_test(name: &str) -> bool {
    TESTS.iter().any(|test| test.names.contains(&name))
}

const fn filter(names: &'static [&'static str], gives: Gives, about: &'static str) -> Filter {
    Filter { names, about, gives, reads: Reads::Nothing, keywords: &[] }
}

impl Filter {
    const fn reads(self, reads: Reads) -> Filter {
        Filter { reads, ..self }
    }

    const fn keywords(self, keywords: &'static [&'static str]) -> Filter {
        Filter { keywords, ..self }
    }
}

/// The filters that every text can use.
pub const FILTERS: &[Filter] = &[
    filter(&["abs"], Gives::Number, "the absolute value"),
    filter(&["attr"], Gives::Any, "the field with this name; the same as `VALUE[NAME]`"),
    filter(&["batch"], Gives::Batches, "lists of up to N items"),
    filter(&["bool"], Gives::Bool, "whether the value is neither empty, 0, `false` nor `none`"),
    filter(&["capitalize"], Gives::Text, "the text with a capital first letter"),
    filter(&["chain"], Gives::Any, "the items of several lists"),
    filter(&["default", "d"], Gives::Either, "the value, or the argument if the value does not exist"),
    filter(&["dictsort"], Gives::Pairs, "the sorted pairs of a mapping").keywords(&["by", "case_sensitive", "reverse"]),
    filter(&["escape", "e"], Gives::Text, "the value as escaped text"),
    filter(&["first"], Gives::Item, "the first item"),
    filter(&["float"], Gives::Number, "the value as a number").keywords(&["default"]),
    filter(&["format"], Gives::Text, "the text with its `%s` replaced by the arguments"),
    filter(&["from_json"], Gives::Any, "the value that a text in JSON describes"),
    filter(&["groupby"], Gives::Groups, "the items in groups with the same value of a field: `[VALUE, ITEMS]` each")
        .reads(Reads::Attribute(Some(0)))
        .keywords(&["case_sensitive", "default"]),
    filter(&["indent"], Gives::Text, "the text with indented lines").keywords(&["blank", "first", "width"]),
    filter(&["int"], Gives::Number, "the value as an integer").keywords(&["base", "default"]),
    filter(&["items"], Gives::Pairs, "the pairs of keys and values of a mapping"),
    filter(&["join"], Gives::Text, "the items as one text, with the argument between them")
        .reads(Reads::Attribute(Some(1)))
        .keywords(&["d"]),
    filter(&["last"], Gives::Item, "the last item"),
    filter(&["length", "count"], Gives::Number, "the number of items or characters"),
    filter(&["lines"], Gives::Texts, "the lines of a text"),
    filter(&["list"], Gives::Items, "the items as a list"),
    filter(&["lower"], Gives::Text, "the text in lower case"),
    filter(
        &["map"],
        Gives::Mapped,
        "a field of each item (`map(attribute='node')`), or each item after a filter (`map('upper')`)",
    )
    .reads(Reads::AttributeOrFilter)
    .keywords(&["default"]),
    filter(&["match"], Gives::Match, "the groups of the first match of a regular expression, or `none`")
        .reads(Reads::Pattern),
    filter(&["match_all"], Gives::Mapped, "a list with the groups of each match").reads(Reads::Pattern),
    filter(&["max"], Gives::Item, "the greatest item").reads(Reads::Attribute(None)).keywords(&["case_sensitive"]),
    filter(&["min"], Gives::Item, "the smallest item").reads(Reads::Attribute(None)).keywords(&["case_sensitive"]),
    filter(&["pprint"], Gives::Text, "the value as text for a developer"),
    filter(&["reject"], Gives::Items, "the items for which a test is false").reads(Reads::Test),
    filter(&["rejectattr"], Gives::Items, "the items for whose field a test is false").reads(Reads::AttributeAndTest),
    filter(&["replace"], Gives::Text, "the text with a part replaced by another").keywords(&["count"]),
    filter(&["reverse"], Gives::Same, "the items in the opposite order"),
    filter(&["round"], Gives::Number, "the rounded number").keywords(&["method", "precision"]),
    filter(&["safe"], Gives::Text, "the text, which is not escaped when it is inserted"),
    filter(&["select"], Gives::Items, "the items for which a test is true").reads(Reads::Test),
    filter(
        &["selectattr"],
        Gives::Items,
        "the items for whose field a test is true: `selectattr('role', 'eq', 'leader')`",
    )
    .reads(Reads::AttributeAndTest),
    filter(&["slice"], Gives::Batches, "the items in N lists"),
    filter(&["sort"], Gives::Items, "the sorted items")
        .reads(Reads::Attribute(None))
        .keywords(&["case_sensitive", "reverse"]),
    filter(&["split"], Gives::Texts, "the parts of a text between separators"),
    filter(&["string"], Gives::Text, "the value as text"),
    filter(&["sum"], Gives::Number, "the sum of the items").reads(Reads::Attribute(Some(0))).keywords(&["start"]),
    filter(&["title"], Gives::Text, "the text with a capital letter in each word"),
    filter(&["tojson"], Gives::Text, "the value as JSON").keywords(&["indent"]),
    filter(&["trim"], Gives::Text, "the text without spaces at its ends"),
    filter(&["unique"], Gives::Items, "the items without duplicates")
        .reads(Reads::Attribute(None))
        .keywords(&["case_sensitive"]),
    filter(&["upper"], Gives::Text, "the text in upper case"),
    filter(&["zip"], Gives::Any, "the items of several lists, side by side"),
];

/// The tests that every text can use.
pub const TESTS: &[Test] = &[
    test(&["defined"], "the value exists"),
    test(&["undefined"], "the value does not exist"),
    test(&["none"], "it is `none`"),
    test(&["eq", "equalto", "=="], "it equals the argument"),
    test(&["ne", "!="], "it differs from the argument"),
    test(&["lt", "lessthan", "<"], "it is less than the argument"),
    test(&["le", "<="], "it is not greater than the argument"),
    test(&["gt", "greaterthan", ">"], "it is greater than the argument"),
    test(&["ge", ">="], "it is not less than the argument"),
    test(&["in"], "it is an item or a part of the argument"),
    test(&["true"], "it is `true`"),
    test(&["false"], "it is `false`"),
    test(&["boolean"], "it is `true` or `false`"),
    test(&["number"], "it is a number"),
    test(&["integer", "int"], "it is an integer"),
    test(&["float"], "it is a number with a fraction"),
    test(&["odd"], "it is an odd number"),
    test(&["even"], "it is an even number"),
    test(&["divisibleby"], "it can be divided by the argument"),
    test(&["string"], "it is a text"),
    test(&["lower"], "it is a text in lower case"),
    test(&["upper"], "it is a text in upper case"),
    test(&["startingwith"], "it starts with the argument"),
    test(&["endingwith"], "it ends with the argument"),
    test(&["matching"], "a part of it matches the regular expression"),
    test(&["sequence"], "it is a list"),
    test(&["iterable"], "it has items"),
    test(&["mapping"], "it is a mapping"),
    test(&["sameas"], "it is the same value as the argument"),
    test(&["safe", "escaped"], "it is not escaped when it is inserted"),
    test(&["filter"], "it is the name of a filter"),
    test(&["test"], "it is the name of a test"),
];

const fn test(names: &'static [&'static str], about: &'static str) -> Test {
    Test { names, about }
}

/// The functions that every text can use.
pub const FUNCTIONS: &[Function] = &[
    function("range", "the integers up to the argument: `range(3)` is `[0, 1, 2]`"),
    function("dict", "a mapping with the named arguments"),
    function("namespace", "a mapping whose fields can be changed in a loop: `{% set ns.count = ns.count + 1 %}`"),
    function("debug", "all values, or the argument, as text for a developer"),
];

const fn function(name: &'static str, about: &'static str) -> Function {
    Function { name, about, names_evidence: false }
}

const fn of_evidence(name: &'static str, about: &'static str) -> Function {
    Function { name, about, names_evidence: true }
}

const REPORT_FILTERS: &[Filter] = &[
    filter(&["ms"], Gives::Text, "a duration in ms, such as `2.4 s`"),
    filter(&["at"], Gives::Text, "a time in the run in ms, such as `12.3 s`"),
    filter(&["num"], Gives::Text, "a number with separated thousands"),
    filter(&["date"], Gives::Text, "a date in RFC 3339 for people"),
    filter(&["plural"], Gives::Text, "the form of a word for a number: `n | plural(\"write\", \"writes\")`"),
    filter(&["code"], Gives::Text, "a text as code"),
    filter(&["code_in_cell"], Gives::Text, "a text as code in a table"),
    filter(&["codes"], Gives::Text, "a list of texts as code, separated by commas"),
    filter(&["own"], Gives::Text, "a text of the lab file, which can contain Markdown"),
    filter(&["spans"], Gives::Text, "a message of labrun, with its backticks as code"),
    filter(&["slug"], Gives::Text, "a text as the name of a link target"),
    filter(&["role"], Gives::Text, "a role in the report's language"),
    filter(&["node"], Gives::Text, "the node with this address"),
];

const REPORT_FUNCTIONS: &[Function] = &[
    of_evidence("claim", "binds a sentence to its evidence; see below"),
    of_evidence("has", "whether all named evidence exists"),
    of_evidence("terminal", "a picture of the commands and outputs of the named steps"),
    function(
        "terminals",
        "the same for all steps of the check; `sessions()` replaces those with SQL if it has a table",
    ),
    function("narration", "the steps of the check in their order, with sentences and charts for faults and workloads"),
    function("sessions", "a table with the named SQL sessions of the check side by side, if there are at least two"),
    function("lanes", "a picture of the nodes' roles during the check"),
    function("outage_picture", "a picture of the outages during the check"),
    function(
        "fork_picture",
        "a picture of forked timelines: the position, the rows from before, and two branches with `name`, `rows` and `note`",
    ),
    function("topology_picture", "a picture of the nodes"),
    function(
        "project_start",
        "Compose's list of the services after the start, and the log of the store, if the run has them",
    ),
    function("application_tables", "what each fault of `application` did to the cluster and to the application"),
    function("survival_targets", "the targets of `survival` beside the worst values, and the single points of failure"),
    function("survival_tables", "the worst case of each loss that `survival` has tested"),
    function("fence", "a text as a code block, with an optional language"),
    function("ref", "a link to a part of the report: its text and its target"),
    function("line", "a link to a line of a project file, such as `service.build`"),
];

const CONFIG_FILTERS: &[Filter] = &[
    filter(&["yaml"], Gives::Text, "the value as YAML"),
    filter(&["compose"], Gives::Text, "the value as YAML for a compose file, with `$` escaped"),
];
