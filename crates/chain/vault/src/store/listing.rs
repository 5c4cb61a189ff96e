//! Complete listings of stores.
//!
//! A store returns a thousand names at a time and tells how to continue. Some stores forget to tell
//! that there are more names, and the listing looks complete. So its end is proven by a second
//! request, which must find nothing after the last name.

use futures::TryStreamExt as _;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore};

use super::error::StoreError;

/// The number of names that a store returns at a time. Some stores cannot start a listing after a
/// given name. A shorter listing from such a store is taken as complete.
const PAGE: usize = 1000;

/// Lists everything below a prefix, each object once. Errors name the place.
pub(super) async fn whole(
    store: &dyn ObjectStore,
    prefix: &Path,
    place: &str,
) -> Result<Vec<ObjectMeta>, StoreError> {
    let failed = |error| StoreError::at(place, error);
    let mut all: Vec<ObjectMeta> = store.list(Some(prefix)).try_collect().await.map_err(failed)?;
    while let Some(last) = last(&all) {
        let more: Vec<ObjectMeta> =
            store.list_with_offset(Some(prefix), &last).try_collect().await.map_err(failed)?;
        if more.is_empty() {
            break;
        }
        if more.iter().any(|object| object.location <= last) {
            // The store cannot start after a name and started from the beginning.
            if all.len() < PAGE {
                break;
            }
            return Err(endless(place));
        }
        all.extend(more);
    }
    Ok(all)
}

/// The first object after a name.
pub(super) async fn after(
    store: &dyn ObjectStore,
    prefix: &Path,
    offset: &Path,
) -> Result<Option<ObjectMeta>, StoreError> {
    let mut rest = store.list_with_offset(Some(prefix), offset);
    let first = rest.try_next().await.map_err(|error| StoreError::at(prefix, error))?;
    match first {
        Some(object) if object.location <= *offset => Err(endless(prefix.as_ref())),
        first => Ok(first),
    }
}

fn last(objects: &[ObjectMeta]) -> Option<Path> {
    objects.iter().map(|object| &object.location).max().cloned()
}

fn endless(place: &str) -> StoreError {
    let what = "the store returned 1,000 objects and supports no pagination, so the rest cannot \
                be listed";
    StoreError::Failed { path: place.to_owned(), source: what.into() }
}

#[cfg(test)]
mod tests {
    use futures::stream::{BoxStream, StreamExt as _};
    use object_store::{GetOptions, ObjectStoreExt as _, memory::InMemory};

    use super::*;
    use crate::store::MemberStore;

    /// The fault of a store's listings.
    #[derive(Clone, Copy, Debug, PartialEq)]
    enum Manner {
        /// The listing ends after one page and does not say that there are more.
        Forgetful,
        /// In addition, it cannot start after a name.
        Stubborn,
    }

    /// A store whose listings end after a thousand names.
    #[derive(Debug)]
    struct Paged(InMemory, Manner);

    impl std::fmt::Display for Paged {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("paged")
        }
    }

    type Answer<'a, T> =
        std::pin::Pin<Box<dyn Future<Output = object_store::Result<T>> + Send + 'a>>;

    impl ObjectStore for Paged {
        fn put_opts<'l0, 'l1, 'a>(
            &'l0 self,
            path: &'l1 Path,
            bytes: object_store::PutPayload,
            options: object_store::PutOptions,
        ) -> Answer<'a, object_store::PutResult>
        where
            'l0: 'a,
            'l1: 'a,
            Self: 'a,
        {
            self.0.put_opts(path, bytes, options)
        }

        fn put_multipart_opts<'l0, 'l1, 'a>(
            &'l0 self,
            path: &'l1 Path,
            options: object_store::PutMultipartOptions,
        ) -> Answer<'a, Box<dyn object_store::MultipartUpload>>
        where
            'l0: 'a,
            'l1: 'a,
            Self: 'a,
        {
            self.0.put_multipart_opts(path, options)
        }

        fn get_opts<'l0, 'l1, 'a>(
            &'l0 self,
            path: &'l1 Path,
            options: GetOptions,
        ) -> Answer<'a, object_store::GetResult>
        where
            'l0: 'a,
            'l1: 'a,
            Self: 'a,
        {
            self.0.get_opts(path, options)
        }

        fn delete_stream(
            &self,
            paths: BoxStream<'static, object_store::Result<Path>>,
        ) -> BoxStream<'static, object_store::Result<Path>> {
            self.0.delete_stream(paths)
        }

        fn list(
            &self,
            prefix: Option<&Path>,
        ) -> BoxStream<'static, object_store::Result<ObjectMeta>> {
            self.0.list(prefix).take(PAGE).boxed()
        }

        fn list_with_offset(
            &self,
            prefix: Option<&Path>,
            offset: &Path,
        ) -> BoxStream<'static, object_store::Result<ObjectMeta>> {
            match self.1 {
                Manner::Forgetful => self.0.list_with_offset(prefix, offset).take(PAGE).boxed(),
                Manner::Stubborn => self.list(prefix),
            }
        }

        fn list_with_delimiter<'l0, 'l1, 'a>(
            &'l0 self,
            _: Option<&'l1 Path>,
        ) -> Answer<'a, object_store::ListResult>
        where
            'l0: 'a,
            'l1: 'a,
            Self: 'a,
        {
            unreachable!("folders of a bucket are found otherwise")
        }

        fn copy_opts<'l0, 'l1, 'l2, 'a>(
            &'l0 self,
            from: &'l1 Path,
            to: &'l2 Path,
            options: object_store::CopyOptions,
        ) -> Answer<'a, ()>
        where
            'l0: 'a,
            'l1: 'a,
            'l2: 'a,
            Self: 'a,
        {
            self.0.copy_opts(from, to, options)
        }
    }

    /// A store with `count` objects below `many`, and one elsewhere.
    async fn paged(count: usize, manner: Manner) -> Paged {
        let store = InMemory::new();
        for number in 0..count {
            store.put(&format!("many/{number:05}").into(), "x".into()).await.unwrap();
        }
        store.put(&"other/0".into(), "x".into()).await.unwrap();
        Paged(store, manner)
    }

    #[test]
    fn a_listing_goes_on_where_the_store_forgot_to() {
        futures::executor::block_on(async {
            for count in [0, 1, 999, 1000, 1001, 2345] {
                let store = paged(count, Manner::Forgetful).await;
                assert_eq!(whole(&store, &"many".into(), "many").await.unwrap().len(), count);
            }
        });
    }

    #[test]
    fn a_listing_that_cannot_go_on_is_refused_and_not_taken_for_whole() {
        futures::executor::block_on(async {
            let store = paged(999, Manner::Stubborn).await;
            assert_eq!(whole(&store, &"many".into(), "many").await.unwrap().len(), 999);
            let store = paged(1100, Manner::Stubborn).await;
            let error = whole(&store, &"many".into(), "many").await.unwrap_err().to_string();
            assert!(error.contains("cannot be listed"), "{error}");
        });
    }

    #[test]
    fn shredding_leaves_nothing_however_the_store_lists() {
        use crate::ObjectId;
        use crate::envelope::Subject;
        futures::executor::block_on(async {
            for manner in [Manner::Forgetful, Manner::Stubborn] {
                let inner = std::sync::Arc::new(paged(0, manner).await);
                let store = MemberStore::over(inner.clone(), Path::default());
                let [gone, stays] =
                    [1, 2].map(|byte| Subject { object: ObjectId([byte; 32]), version: 1 });
                for segment in 0..2100 {
                    store.put_segment(&gone, 3, segment, vec![1].into()).await.unwrap();
                }
                store.put_segment(&stays, 3, 0, vec![1].into()).await.unwrap();
                assert_eq!(store.shred(&gone).await.unwrap().segments, 2100);
                let left: Vec<_> = inner.0.list(None).try_collect().await.unwrap();
                assert_eq!(
                    left.len(),
                    2,
                    "{manner:?}: one object stays, and one that is none of ours"
                );
                assert_eq!(store.shred(&gone).await.unwrap().segments, 0);
            }
        });
    }

    #[test]
    fn objects_are_found_beyond_the_first_page() {
        use crate::ObjectId;
        use crate::envelope::Subject;
        futures::executor::block_on(async {
            let store = std::sync::Arc::new(paged(0, Manner::Forgetful).await);
            let store = MemberStore::over(store, "member".into());
            let mut subjects = Vec::new();
            for (object, version) in [(1, 1), (1, 2), (1, 20), (1, 3), (2, 1), (9, 7)] {
                let subject = Subject { object: ObjectId([object; 32]), version };
                for segment in 0..400 {
                    store.put_segment(&subject, 1, segment, vec![1].into()).await.unwrap();
                }
                subjects.push(subject);
            }
            subjects.sort_unstable_by_key(|subject| (subject.object, subject.version));
            assert_eq!(store.objects().await.unwrap(), subjects);
        });
    }
}
