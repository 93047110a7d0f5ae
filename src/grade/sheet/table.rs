//! A CSV file that keeps its form: encoding, separator, line ends and the lines above the header.

use std::collections::HashSet;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use labrun_lab::locale::encoding::{self, Decoded};
use labrun_lab::{Text, localized};

use super::reading::decode_table;

/// The largest file.
const MAX_BYTES: u64 = 32 << 20;
/// The header is searched in this many rows, within this many bytes.
const FIRST_ROWS: usize = 30;
const FIRST_BYTES: usize = 64 << 10;
const BYTE_ORDER_MARK: &str = "\u{feff}";
const SEPARATORS: [u8; 4] = *b",;\t|";

/// A table.
#[derive(Debug, Clone)]
pub struct Table {
    /// The rows above the header, such as a title.
    pub preamble: Vec<Vec<String>>,
    /// The titles of the columns.
    pub header: Vec<String>,
    /// The rows below the header.
    pub rows: Vec<Vec<String>>,
    /// The character between cells.
    pub separator: u8,
    encoding: &'static Encoding,
    has_byte_order_mark: bool,
    line_end: csv::Terminator,
}

impl Table {
    /// A new table. Excel recognizes UTF-8 only by the byte order mark, which it ignores after a line `sep=`.
    pub fn new(header: Vec<String>, separator: u8) -> Table {
        let (preamble, rows, line_end) = (Vec::new(), Vec::new(), csv::Terminator::Any(b'\n'));
        Table { preamble, header, rows, separator, encoding: UTF_8, has_byte_order_mark: true, line_end }
    }

    /// Reads a file; see [`Table::parse`].
    pub fn read(path: &Path, titles: &[&str], names: &[&str]) -> Result<Table, String> {
        let mut bytes = Vec::new();
        let read = File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes));
        read.map_err(|error| error.to_string())?;
        if bytes.len() as u64 > MAX_BYTES {
            return Err(localized!("файл больше {} МиБ", "it is larger than {} MiB", MAX_BYTES >> 20));
        }
        Table::parse(&bytes, titles, names)
    }

    /// `titles` are those that its columns can have, and `names` those of the people who are expected in it.
    pub fn parse(bytes: &[u8], titles: &[&str], names: &[&str]) -> Result<Table, String> {
        let Decoded { text, encoding } = decode_table(bytes, &[titles, names].concat());
        let has_byte_order_mark = Encoding::for_bom(bytes).is_some();
        if bytes.starts_with(b"{\\rtf") || (bytes.contains(&0) && encoding != UTF_16LE && encoding != UTF_16BE) {
            return Err(localized!(
                "это не файл CSV; книгу Excel или LibreOffice сохраните как CSV в UTF-8",
                "it is not a CSV file; save a workbook of Excel or LibreOffice as CSV in UTF-8"
            ));
        }
        let (separator, place) = find_header(&text, titles);
        if let Some(line) = unclosed_quote(&text, separator.into()) {
            return Err(localized!("в строке {line} не закрыта кавычка", "a quote in line {line} is not closed"));
        }
        let mut rows = records(&text, separator);
        let preamble = rows.by_ref().take(place).collect();
        let header = rows.next().unwrap_or_default();
        let line_end = match text.find(['\r', '\n']).map(|at| &text[at..]) {
            Some(end) if end.starts_with("\r\n") => csv::Terminator::CRLF,
            Some(end) if end.starts_with('\r') => csv::Terminator::Any(b'\r'),
            _ => csv::Terminator::Any(b'\n'),
        };
        Ok(Table { preamble, header, rows: rows.collect(), separator, encoding, has_byte_order_mark, line_end })
    }

    /// The columns with one of these titles.
    pub fn columns<'a>(&self, titles: impl IntoIterator<Item = &'a str>) -> Vec<usize> {
        let titles: Vec<String> = titles.into_iter().map(title).collect();
        (0..self.header.len()).filter(|column| titles.contains(&title(&self.header[*column]))).collect()
    }

    /// The first column with this title.
    pub fn column(&self, title: &str) -> Option<usize> {
        self.columns([title]).first().copied()
    }

    /// A cell without surrounding spaces.
    pub fn cell(&self, row: usize, column: usize) -> &str {
        self.rows[row].get(column).map_or("", |cell| cell.trim())
    }

    /// The line for the instructor if the encoding of the table, which is in this file, is a guess.
    pub fn notice(&self, path: &Path) -> Option<Text> {
        encoding::notice(&path.display().to_string(), self.encoding)
    }

    /// Sets a cell.
    pub fn set(&mut self, row: usize, column: usize, text: String) {
        let row = &mut self.rows[row];
        if row.len() <= column {
            row.resize(column + 1, String::new());
        }
        row[column] = text;
    }

    /// The table as a file.
    pub fn content(&self) -> Vec<u8> {
        let start = if self.has_byte_order_mark { BYTE_ORDER_MARK.as_bytes().to_vec() } else { Vec::new() };
        let mut builder = csv::WriterBuilder::new();
        let mut writer = builder.flexible(true).delimiter(self.separator).terminator(self.line_end).from_writer(start);
        for row in self.preamble.iter().chain([&self.header]).chain(&self.rows) {
            // Writing to memory does not fail.
            let _ = writer.write_record(row.iter().map(|cell| self.encodable(cell)));
        }
        let text = String::from_utf8(writer.into_inner().unwrap_or_default()).unwrap_or_default();
        match self.encoding {
            encoding if encoding == UTF_16LE => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            encoding if encoding == UTF_16BE => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            encoding => encoding.encode(&text).0.into_owned(),
        }
    }

    /// With `?` for what the code page lacks. The encoder would write `&#8594;`, which contains a separator.
    fn encodable(&self, text: &str) -> String {
        let is_missing = |text: &str| self.encoding.encode(text).2;
        if !is_missing(text) {
            return text.to_owned();
        }
        text.chars().map(|letter| if is_missing(letter.encode_utf8(&mut [0; 4])) { '?' } else { letter }).collect()
    }
}

/// The separator and the place of the row that has the most known titles. Without any, the header is the first of the rows
/// with the most cells.
fn find_header(text: &str, titles: &[&str]) -> (u8, usize) {
    let titles: HashSet<String> = titles.iter().copied().map(title).collect();
    let start = &text[..text.floor_char_boundary(FIRST_BYTES)];

    let mut best_score = (0, 0);
    let mut best = (b',', 0);
    for separator in SEPARATORS {
        for (place, row) in records(start, separator).take(FIRST_ROWS).enumerate() {
            let known = row.iter().filter(|cell| titles.contains(&title(cell))).count();
            let score = (if known > 1 { known } else { 0 }, row.iter().filter(|cell| !cell.is_empty()).count());
            if score > best_score {
                best_score = score;
                best = (separator, place);
            }
        }
    }
    best
}

fn records(text: &str, separator: u8) -> impl Iterator<Item = Vec<String>> {
    let reader =
        csv::ReaderBuilder::new().has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    // A text in memory with rows of any length has no errors.
    reader.into_records().flatten().map(|record| record.iter().map(str::to_owned).collect())
}

/// The line of a quote that swallows the rows below it, which the parser accepts.
fn unclosed_quote(text: &str, separator: char) -> Option<usize> {
    let (ends, mut rest) = ([separator, '\r', '\n'], text);
    loop {
        if let Some(cell) = rest.strip_prefix('"') {
            let mut after = cell.split_once('"').map(|(_, after)| after);
            while let Some(more) = after.and_then(|after| after.strip_prefix('"')) {
                after = more.split_once('"').map(|(_, after)| after);
            }
            let is_closed =
                after.is_some_and(|after| after.is_empty() || after.trim_start_matches(' ').starts_with(ends));
            if !is_closed && cell[..cell.len() - after.map_or(0, str::len)].trim_end().contains(['\r', '\n']) {
                return Some(text[..text.len() - cell.len()].replace("\r\n", "\n").split(['\r', '\n']).count());
            }
            rest = after?;
        }
        rest = rest.split_once(ends)?.1;
    }
}

/// A title without what makes no difference: case, spaces and punctuation.
pub fn title(text: &str) -> String {
    text.to_lowercase().chars().filter(|letter| letter.is_alphanumeric()).collect()
}

/// A text for a cell. Spreadsheets would calculate a text that begins like a formula.
pub fn as_text(text: &str) -> String {
    let is_formula = text.trim_start().starts_with(['=', '+', '-', '@']) || text.starts_with(['\t', '\r']);
    if is_formula { format!("'{text}") } else { text.to_owned() }
}
