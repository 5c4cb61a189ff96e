//! What a run is given: its request, the files of every format, and the folder for its release.
//!
//! **Internal:** users reach it through `medveil-deid`.
//!
//! It reads files and puts them in place, but decides nothing about a value.
//!
//! | module | job |
//! |---|---|
//! | `request`, `terms`, `error` | what a run is asked; the settings for one file; why it stops |
//! | `inputs`, `packing`, `spool` | find and unpack the inputs; keep what was extracted from them |
//! | `housekeeping`, `code_page` | files that are no data; misread names in archives |
//! | `full_text`, `office`, `comments` | all text of any file, for a search |
//! | `source`, `discovery`, `released` | the data that were found; a file of a release |
//! | `skipped`, `hidden_parts` | all that was passed over |
//! | `formats` | recognises, scans and hashes each format, and reads its single records |
//! | `statements`, `layouts`, `dictionary_entries` | what a person has stated about a file |
//! | `file_names`, `image_layout` | the names under which files are released |
//! | `losses`, `limits`, `input_versions` | input that is unreadable, too large or changing |
//! | `scanned`, `kinds` | the columns of a source, and their kinds |
//! | `table_cells`, `variable_reader` | all cells of a table, by its variables |
//! | `rows`, `stream`, `columns`, `distinct` | a table's values, for front ends |
//! | `table_cache`, `trial` | what one run keeps for the next |
//! | `cluster` | finds the tables whose passes run on Spark |
//! | `key_file`, `patient_table`, `copies`, `secret_files` | keys, and the files beside them |
//! | `stage`, `commit`, `side_file`, `place` | put a release and its side files in place at once |
//! | `own_files`, `output_folders`, `temporary` | what a run may replace; its folders |

pub mod cluster;
mod code_page;
pub mod columns;
pub mod comments;
pub mod commit;
pub mod copies;
pub mod dictionary_entries;
pub mod discovery;
pub mod distinct;
pub mod error;
pub mod file_names;
pub mod format;
pub mod formats;
pub mod full_text;
pub mod hidden_parts;
pub mod housekeeping;
pub mod image_layout;
pub mod input_versions;
pub mod inputs;
pub mod key_file;
pub mod kinds;
pub mod layouts;
pub mod limits;
pub mod loss;
pub mod losses;
pub mod name_list;
pub mod note_names;
mod office;
pub mod output_folders;
pub mod own_files;
pub mod packing;
pub mod patient_table;
pub mod place;
pub mod receipt_path;
pub mod released;
pub mod request;
mod rows;
pub mod scanned;
pub mod secret_files;
pub mod side_file;
pub mod skipped;
mod skipped_rows;
pub mod source;
pub mod source_error;
pub mod spool;
pub mod stage;
pub mod stage_error;
pub mod statements;
mod stream;
pub mod table_cache;
pub mod table_cells;
pub mod temporary;
pub mod terms;
pub mod trial;
mod variable_reader;
