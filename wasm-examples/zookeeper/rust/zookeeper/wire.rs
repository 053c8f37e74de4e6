//! ZooKeeper's encoding: numbers are big endian, and frames and texts follow their length.

/// A frame that is being written.
#[derive(Default)]
pub struct Frame(Vec<u8>);

impl Frame {
    pub fn int(self, n: i32) -> Frame {
        self.raw(&n.to_be_bytes())
    }

    pub fn text(self, text: &str) -> Frame {
        self.int(text.len() as i32).raw(text.as_bytes())
    }

    pub fn raw(mut self, bytes: &[u8]) -> Frame {
        self.0.extend_from_slice(bytes);
        self
    }

    pub fn append_to(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&(self.0.len() as i32).to_be_bytes());
        out.extend_from_slice(&self.0);
    }
}

/// The rest of a frame that is being read. None means that the frame does not have that.
pub struct Fields<'a>(pub &'a [u8]);

/// What matters of a node's status.
pub struct Stat {
    /// The transaction that last wrote the data.
    pub written: i64,
    pub ephemeral: bool,
    pub length: i32,
    pub children: i32,
}

impl<'a> Fields<'a> {
    fn take(&mut self, n: usize) -> Option<&'a [u8]> {
        let first = self.0.get(..n)?;
        self.0 = &self.0[n..];
        Some(first)
    }

    pub fn int(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    pub fn long(&mut self) -> Option<i64> {
        Some(i64::from_be_bytes(self.take(8)?.try_into().ok()?))
    }

    pub fn bytes(&mut self) -> Option<&'a [u8]> {
        match self.int()? {
            -1 => Some(&[]), // Java's null
            n => self.take(usize::try_from(n).ok()?),
        }
    }

    pub fn text(&mut self) -> Option<&'a str> {
        std::str::from_utf8(self.bytes()?).ok()
    }

    /// The names of a node's children.
    pub fn names(&mut self) -> Option<Vec<&'a str>> {
        let count = usize::try_from(self.int()?).ok()?;
        (0..count).map(|_| self.text().filter(|name| !name.is_empty() && !name.contains('/'))).collect()
    }

    pub fn stat(&mut self) -> Option<Stat> {
        self.take(8)?; // the transaction that created it
        let written = self.long()?;
        self.take(28)?; // two times and three versions
        Some(Stat { written, ephemeral: self.long()? != 0, length: self.int()?, children: self.int()? })
    }
}
