//! CSV in UTF-8, one row at a time.

use std::io::{self, BufRead};

use csv_core::{ReadFieldResult, ReaderBuilder};

/// Reads rows into a buffer that it reuses.
pub struct Reader<R> {
    input: R,
    parser: csv_core::Reader,
    field: Vec<u8>,
    row: Vec<String>,
}

impl<R: BufRead> Reader<R> {
    pub fn new(input: R, delimiter: u8) -> Self {
        let parser = ReaderBuilder::new().delimiter(delimiter).build();
        Self { input, parser, field: vec![0; 256], row: Vec::new() }
    }

    /// The next row, or `None` at the end.
    pub fn next_row(&mut self) -> io::Result<Option<&[String]>> {
        let (mut width, mut length) = (0, 0);
        loop {
            let (result, read, written) =
                self.parser.read_field(self.input.fill_buf()?, &mut self.field[length..]);
            self.input.consume(read);
            length += written;
            match result {
                ReadFieldResult::End => return Ok(None),
                ReadFieldResult::InputEmpty => {}
                ReadFieldResult::OutputFull => self.field.resize(2 * self.field.len(), 0),
                ReadFieldResult::Field { record_end } => {
                    if width == self.row.len() {
                        self.row.push(String::new());
                    }
                    let text = str::from_utf8(&self.field[..length]);
                    text.map_err(|_| io::ErrorKind::InvalidData)?.clone_into(&mut self.row[width]);
                    (width, length) = (width + 1, 0);
                    if record_end {
                        return Ok(Some(&self.row[..width]));
                    }
                }
            }
        }
    }
}

/// Appends a row, with commas and a line end.
pub fn write_row(out: &mut String, row: &[String]) {
    for (at, cell) in row.iter().enumerate() {
        if at > 0 {
            out.push(',');
        }
        // Readers skip a blank line.
        if cell.contains([',', '"', '\n', '\r']) || row == [""] {
            out.extend(["\"", &cell.replace('"', "\"\""), "\""]);
        } else {
            out.push_str(cell);
        }
    }
    out.push('\n');
}
