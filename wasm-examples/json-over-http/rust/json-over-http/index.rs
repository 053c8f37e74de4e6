//! An index of the last list, so that lookups in the same download do not parse it again.

use crate::edgecache::{json, Error};
use crate::options::Options;
use crate::services::{self, Service};
use std::ops::Range;

/// Larger lists get no index, because the next download needs memory beside them.
const MAX_BYTES: usize = 2 << 20;

#[derive(Default)]
pub struct Index {
    pages: Vec<String>,
    items: Vec<Item>,
}

struct Item {
    name: String,
    page: usize,
    at: Range<usize>,
}

impl Index {
    /// The service of a name in the pages that were just downloaded; None: they do not have it.
    pub fn find<'a>(&mut self, o: &Options, pages: &'a [String], name: &'a str) -> Result<Option<Service<'a>>, Error> {
        let unchanged = self.pages.len() == pages.len() && self.pages.iter().zip(pages).all(|(a, b)| same(a, b));
        let keeps = pages.iter().map(String::len).sum::<usize>() <= MAX_BYTES;
        if !unchanged {
            *self = Index::default();
            self.items = items(o, pages, |n| keeps || n == name)?;
            if keeps {
                self.pages = pages.to_vec();
            }
        }
        let named = self.items.iter().filter(|item| item.name == name);
        let parts = named.map(|item| json::parse(&pages[item.page][item.at.clone()])).collect::<Result<Vec<_>, _>>()?;
        Ok(if parts.is_empty() { None } else { Some(Service { name, parts }) })
    }
}

fn items(o: &Options, pages: &[String], wanted: impl Fn(&str) -> bool) -> Result<Vec<Item>, Error> {
    let (mut items, mut named) = (Vec::new(), services::Named::default());
    for (page, text) in pages.iter().enumerate() {
        services::each(o, &[json::parse(text)?], &mut named, |name, item| {
            if wanted(&name) {
                let start = item.raw().as_ptr() as usize - text.as_ptr() as usize;
                items.push(Item { name: name.into(), page, at: start..start + item.raw().len() });
            }
        })?;
    }
    named.check()?;
    Ok(items)
}

/// In WebAssembly, == compares byte by byte.
fn same(a: &str, b: &str) -> bool {
    let word = |bytes: &[u8]| bytes.try_into().map_or(0, u128::from_ne_bytes);
    let (x, y) = (a.as_bytes().chunks_exact(16), b.as_bytes().chunks_exact(16));
    a.len() == b.len() && x.remainder() == y.remainder() && x.zip(y).all(|(x, y)| word(x) == word(y))
}
