//! Many short lists in one allocation.

/// Lists that are added one after the other. Those beyond the last are empty.
pub(crate) struct Lists<T> {
    items: Vec<T>,
    /// List `n` lies between the offsets `n` and `n + 1`.
    offsets: Vec<u32>,
}

impl<T> Lists<T> {
    /// Moves the items of `list` into a new list.
    #[inline]
    pub(crate) fn push(&mut self, list: &mut Vec<T>) {
        self.items.append(list);
        self.offsets.push(self.items.len() as u32);
    }

    /// Whether any list has an item.
    pub(crate) fn has_items(&self) -> bool {
        !self.items.is_empty()
    }

    #[inline]
    pub(crate) fn get(&self, index: usize) -> &[T] {
        match self.offsets.get(index..index + 2) {
            Some(&[start, end]) => &self.items[start as usize..end as usize],
            _ => &[],
        }
    }
}

impl<T: Copy + Default> Lists<T> {
    /// Makes `count` lists of items that each name their list. They keep their order within it.
    pub(crate) fn grouped(count: usize, all: impl Iterator<Item = (usize, T)> + Clone) -> Self {
        let mut offsets = vec![0_u32; count + 1];
        all.clone().for_each(|(list, _)| offsets[list + 1] += 1);
        for list in 0..count {
            offsets[list + 1] += offsets[list];
        }
        let mut items = vec![T::default(); offsets[count] as usize];
        let mut next = offsets.clone();
        all.for_each(|(list, item)| {
            items[next[list] as usize] = item;
            next[list] += 1;
        });
        Lists { items, offsets }
    }
}

impl<T> Default for Lists<T> {
    fn default() -> Self {
        Lists { items: Vec::new(), offsets: vec![0] }
    }
}
