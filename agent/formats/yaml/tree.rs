//! The tree of a YAML file: all keys and values with their locations in the text.

use std::ops::Range;

use serde_json::{Map, Number, Value};

/// A value with its location. For an alias, this is the location where it is used.
#[derive(Debug, Clone, PartialEq)]
pub struct Node {
    /// The value.
    pub data: Data,
    /// Its range of bytes in the text. For mappings and sequences, only the first byte is known.
    pub span: Range<usize>,
    /// Where it is written. For an alias, this is the location of its anchor's value.
    pub(crate) defined: Range<usize>,
}

/// The data of a node.
#[derive(Debug, Clone, PartialEq)]
pub enum Data {
    /// No value, or `null`.
    Null,
    /// A boolean.
    Bool(bool),
    /// A number.
    Number(Number),
    /// A string.
    Text(String),
    /// A sequence.
    List(Vec<Node>),
    /// A mapping.
    Map(Mapping),
}

impl Data {
    /// A mapping with these entries.
    pub fn map(entries: Vec<Entry>) -> Data {
        Data::Map(Mapping::new(entries))
    }
}

/// The entries of a mapping in the order of the text. There can be duplicate keys.
#[derive(Debug, Clone, PartialEq)]
pub struct Mapping {
    entries: Vec<Entry>,
    /// The indexes of the entries, sorted by key, because a mapping can have tens of thousands.
    by_key: Vec<u32>,
}

impl Mapping {
    fn new(entries: Vec<Entry>) -> Self {
        let mut by_key: Vec<u32> = (0..).take(entries.len()).collect();
        // The sort is stable: of equal keys, the first one written comes first.
        by_key.sort_by(|a, b| entries[*a as usize].key.cmp(&entries[*b as usize].key));
        Self { entries, by_key }
    }

    /// The index of the first entry with the key.
    fn place(&self, key: &str) -> Option<usize> {
        let at = self.by_key.partition_point(|place| self.entries[*place as usize].key.as_str() < key);
        let place = *self.by_key.get(at)? as usize;
        (self.entries[place].key == key).then_some(place)
    }
}

/// A key with its value.
#[derive(Debug, Clone, PartialEq)]
pub struct Entry {
    /// The key.
    pub key: String,
    /// The location of the key.
    pub key_span: Range<usize>,
    /// The value.
    pub value: Node,
}

impl Node {
    /// A value that is written at `span`.
    pub fn new(data: Data, span: Range<usize>) -> Node {
        Node { data, defined: span.clone(), span }
    }

    /// The entries of a mapping; empty for other values.
    pub fn entries(&self) -> &[Entry] {
        match &self.data {
            Data::Map(mapping) => &mapping.entries,
            _ => &[],
        }
    }

    /// The items of a sequence; empty for other values.
    pub fn items(&self) -> &[Node] {
        match &self.data {
            Data::List(items) => items,
            _ => &[],
        }
    }

    /// The text, if the value is a string.
    pub fn text(&self) -> Option<&str> {
        match &self.data {
            Data::Text(text) => Some(text),
            _ => None,
        }
    }

    /// A string, number or boolean as text.
    pub fn scalar(&self) -> Option<String> {
        match &self.data {
            Data::Text(text) => Some(text.clone()),
            Data::Number(number) => Some(number.to_string()),
            Data::Bool(truth) => Some(truth.to_string()),
            Data::Null | Data::List(_) | Data::Map(_) => None,
        }
    }

    /// The value of a key.
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.entry(key).map(|entry| &entry.value)
    }

    /// The entry of a key.
    pub fn entry(&self, key: &str) -> Option<&Entry> {
        self.place(key).map(|place| &self.entries()[place])
    }

    /// The index of a key among the entries; for duplicate keys, the first one.
    pub fn place(&self, key: &str) -> Option<usize> {
        match &self.data {
            Data::Map(mapping) => mapping.place(key),
            _ => None,
        }
    }

    /// The value at a path of keys; numbers count the items of a list from 0.
    pub fn find(&self, path: &[&str]) -> Option<&Node> {
        path.iter().try_fold(self, |node, step| match &node.data {
            Data::List(items) => items.get(step.parse::<usize>().ok()?),
            _ => node.get(step),
        })
    }

    /// Calls `change` for this node and for all values in it.
    pub fn change_all(&mut self, change: &mut impl FnMut(&mut Node)) {
        change(self);
        match &mut self.data {
            Data::List(items) => items.iter_mut().for_each(|item| item.change_all(change)),
            Data::Map(mapping) => mapping.entries.iter_mut().for_each(|entry| entry.value.change_all(change)),
            Data::Null | Data::Bool(_) | Data::Number(_) | Data::Text(_) => {}
        }
    }

    /// Changes every string value, but not the keys.
    pub fn change_texts(&mut self, change: &impl Fn(&str) -> String) {
        self.change_all(&mut |node| {
            if let Data::Text(text) = &mut node.data {
                *text = change(text);
            }
        });
    }

    /// Moves all locations forward by this many bytes.
    pub fn shift(&mut self, by: usize) {
        let shift = |span: &mut Range<usize>| *span = span.start + by..span.end + by;
        self.change_all(&mut |node| {
            shift(&mut node.span);
            shift(&mut node.defined);
            if let Data::Map(mapping) = &mut node.data {
                mapping.entries.iter_mut().for_each(|entry| shift(&mut entry.key_span));
            }
        });
    }

    /// The value of a key, to change it.
    pub fn get_mut(&mut self, key: &str) -> Option<&mut Node> {
        let Data::Map(mapping) = &mut self.data else { return None };
        let place = mapping.place(key)?;
        Some(&mut mapping.entries[place].value)
    }

    /// Removes the entries whose key appears again later in the same mapping, as Python's parser does, and returns them.
    pub fn remove_replaced(&mut self) -> Vec<Entry> {
        match &mut self.data {
            Data::List(items) => items.iter_mut().flat_map(Node::remove_replaced).collect(),
            Data::Map(mapping) => {
                let mut later = std::collections::HashSet::new();
                let entries = std::mem::take(&mut mapping.entries).into_iter().rev();
                let (mut kept, mut removed): (Vec<_>, Vec<_>) = entries.partition(|one| later.insert(one.key.clone()));
                kept.reverse();
                removed.extend(kept.iter_mut().flat_map(|entry| entry.value.remove_replaced()));
                *mapping = Mapping::new(kept);
                removed
            }
            Data::Null | Data::Bool(_) | Data::Number(_) | Data::Text(_) => Vec::new(),
        }
    }

    /// The value without locations. For duplicate keys, the first value is used.
    pub fn to_value(&self) -> Value {
        match &self.data {
            Data::Null => Value::Null,
            Data::Bool(bool) => Value::Bool(*bool),
            Data::Number(number) => Value::Number(number.clone()),
            Data::Text(text) => Value::String(text.clone()),
            Data::List(items) => Value::Array(items.iter().map(Node::to_value).collect()),
            Data::Map(mapping) => {
                let mut map = Map::new();
                for entry in &mapping.entries {
                    map.entry(entry.key.clone()).or_insert_with(|| entry.value.to_value());
                }
                Value::Object(map)
            }
        }
    }
}
