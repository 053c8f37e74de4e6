//! A document that a filter may change.

use super::{arena, Call, Verdict, IN};

/// A document, such as the description of an MCP server. The call that comes with it
/// has the request and the record, but no instances.
pub struct Document<'a> {
    text: &'a [u8],
    edits: usize,
}

/// What is written for each change.
#[repr(C)]
pub(super) struct Edit {
    pub from: u32,
    pub to: u32,
    pub off: u32,
    pub length: u32,
}

impl<'a> Document<'a> {
    /// The document of a call of ec_rewrite.
    pub(crate) fn of(call: &'a Call) -> Document<'a> {
        let [off, length] = call.frame().body;
        Document { text: call.text(off, length), edits: 0 }
    }

    /// The unchanged document.
    pub fn text(&self) -> &'a [u8] {
        self.text
    }

    /// Replaces the bytes of text() from one place up to another. The next call's are
    /// behind them. There are 1024 changes at most.
    pub fn replace(&mut self, from: usize, to: usize, text: &'static [u8]) {
        assert!(self.edits < 1024, "more than 1024 changes of a document");
        let off = (text.as_ptr() as usize).wrapping_sub(arena() as usize) as u32;
        let edit = Edit { from: from as u32, to: to as u32, off, length: text.len() as u32 };
        unsafe { *(arena().add(IN) as *mut Edit).add(self.edits) = edit }
        self.edits += 1;
    }

    /// Makes the changes.
    pub fn verdict(&self) -> Verdict {
        if self.edits == 0 {
            return Verdict::PASS;
        }
        Verdict(super::verdict::EDIT | (self.edits as u64) << 32)
    }
}
