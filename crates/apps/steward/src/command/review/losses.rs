//! Files that cannot be read. They come first, because proposals made without them may be wrong.

use medveil_run::{accept_losses, find_losses, require_accepted};

use super::{Review, inspect};
use crate::command::left_out::print_accepted;
use crate::failure::Failure;

/// Records `--accept-loss`, and fails while another loss is open.
pub(super) fn settle(review: &mut Review<'_>) -> Result<(), Failure> {
    let args = review.args;
    let console = review.console;
    if let Some(by) = args.by.as_ref().filter(|_| !args.accept_loss.is_empty()) {
        let accepted = inspect(args, &review.dictionary, console, |request, job| {
            accept_losses(request, &args.accept_loss, by, job)
        })?;
        review.update(review.dictionary.clone().accepting(accepted))?;
        review.save()?;
    }

    let losses = inspect(args, &review.dictionary, console, find_losses)?;
    require_accepted(&losses, &review.dictionary)?;
    print_accepted(&losses, &review.dictionary, console);
    Ok(())
}
