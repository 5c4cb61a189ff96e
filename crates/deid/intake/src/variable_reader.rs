//! Reads the variables of a block only if a pass asks for one. Most passes want keys and dates.

use std::borrow::Cow;
use std::cell::OnceCell;

use medveil_schema::Cells;
use medveil_schema::variables::{Shape, VariableCells};

/// Reads the blocks of one table.
pub(crate) struct VariableReader<'a> {
    shape: &'a Shape,
    /// By entry, up to the last that is touched.
    is_touched: Vec<bool>,
    /// The number of columns with the variables, which the first block shows.
    columns: Option<usize>,
}

/// The same cells as [`Shape::read`] gives.
pub(crate) struct LazyVariables<'a> {
    reader: &'a VariableReader<'a>,
    block: &'a dyn Cells,
    variables: OnceCell<VariableCells<'a>>,
}

impl<'a> VariableReader<'a> {
    pub(crate) fn new(shape: &'a Shape) -> Self {
        let mut is_touched = vec![false; shape.touched().iter().max().map_or(0, |last| last + 1)];
        shape.touched().iter().for_each(|at| is_touched[*at] = true);
        VariableReader { shape, is_touched, columns: None }
    }

    pub(crate) fn read<'b>(&'b mut self, block: &'b dyn Cells) -> LazyVariables<'b> {
        let variables = OnceCell::new();
        if self.columns.is_none() {
            self.columns = Some(variables.get_or_init(|| self.shape.read(block)).columns());
        }
        LazyVariables { reader: self, block, variables }
    }
}

impl LazyVariables<'_> {
    fn source_of(&self, column: usize) -> &dyn Cells {
        match self.reader.is_touched.get(column) {
            Some(true) => self.variables.get_or_init(|| self.reader.shape.read(self.block)),
            _ => self.block,
        }
    }
}

impl Cells for LazyVariables<'_> {
    fn rows(&self) -> usize {
        self.block.rows()
    }

    fn columns(&self) -> usize {
        self.reader.columns.unwrap_or_default()
    }

    fn text(&self, row: usize, column: usize) -> &str {
        self.source_of(column).text(row, column)
    }

    fn dictionary(&self, column: usize) -> (Vec<&str>, Cow<'_, [u32]>) {
        self.source_of(column).dictionary(column)
    }
}
