//! A watch that stays on a stream (ABI 1.3).

use super::{host, Error};

/// Reports changes as they come. The host sees them at the next commit. After an error
/// of any of these methods, the watch must return.
pub struct Watch(pub(super) ());

impl Watch {
    /// The configured `poll`, in milliseconds: get a sign of life from the registry, and
    /// commit, at least so often.
    pub fn heartbeat(&self) -> u32 {
        host::input(host::HEARTBEAT).and_then(|ms| ms.parse().ok()).unwrap_or(10_000)
    }

    /// The name's record is now this.
    pub fn upsert(&mut self, name: &str, record: impl AsRef<str>) -> Result<(), Error> {
        self.emit(host::UPSERT, name, record.as_ref())
    }

    /// The name is gone.
    pub fn delete(&mut self, name: &str) -> Result<(), Error> {
        self.emit(host::DELETE, name, "")
    }

    /// The name changed: the host looks it up.
    pub fn invalidate(&mut self, name: &str) -> Result<(), Error> {
        self.emit(host::INVALIDATE, name, "")
    }

    /// Begins anew: what is told from here until complete is all that there is.
    pub fn again(&mut self) -> Result<(), Error> {
        self.emit(host::AGAIN, "", "")
    }

    /// Commits, and says that what was told since the start, or since again, is all that
    /// there is.
    pub fn complete(&mut self) -> Result<(), Error> {
        host::done(host::commit(host::COMPLETE), || "watch: commit".into())
    }

    /// Passes on what was told. After complete it also says that every change is told
    /// that the registry had made when it last spoke, which makes all names fresh. So
    /// commit only once all that was read from the stream is told.
    pub fn commit(&mut self) -> Result<(), Error> {
        host::done(host::commit(0), || "watch: commit".into())
    }

    fn emit(&mut self, op: i32, name: &str, record: &str) -> Result<(), Error> {
        host::done(host::emit_change(op, name, record), || format!("watch: {:?}", name))
    }
}
