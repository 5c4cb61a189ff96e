//! Queries all shareholders in parallel, and tracks failures.

use std::collections::BTreeMap;

use crate::evaluation::{Batch, Tally};
use crate::key::{Key, Member};

/// The holders of a key as one client has found them. A member that failed once is not asked again,
/// so one that hangs is waited for once.
#[derive(Debug, Default)]
pub struct Panel {
    faults: BTreeMap<Member, Fault>,
}

/// How a member failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It gave no answer, for this reason.
    Silent(String),
    /// Its answer was false.
    Lied,
}

impl Panel {
    /// Gets each holder's encoded answer from `ask`, in a thread each, and checks them all.
    pub fn ask<'a>(
        &mut self,
        key: &'a Key,
        batch: &'a Batch,
        ask: &(dyn Fn(Member) -> Result<Vec<u8>, String> + Sync),
    ) -> Tally<'a> {
        let asked: Vec<Member> =
            key.holders.keys().copied().filter(|it| !self.faults.contains_key(it)).collect();
        let mut tally = Tally::new(key, batch);
        std::thread::scope(|scope| {
            let threads: Vec<_> = asked.iter().map(|it| scope.spawn(move || ask(*it))).collect();
            for (member, thread) in asked.iter().zip(threads) {
                let fault = match thread.join().unwrap_or_else(|_| Err("a thread ended".into())) {
                    Ok(answer) if tally.add(*member, &answer).is_ok() => continue,
                    Ok(_) => Fault::Lied,
                    Err(reason) => Fault::Silent(reason),
                };
                self.faults.insert(*member, fault);
            }
        });
        tally
    }

    /// The members that have failed.
    pub fn faults(&self) -> &BTreeMap<Member, Fault> {
        &self.faults
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ceremony::rehearse, oprf::Blinded};

    #[test]
    fn one_that_is_down_and_one_that_lies_are_named_and_change_nothing() {
        let members: Vec<Member> = (1..=7).map(|number| Member([number; 32])).collect();
        let (key, shares) = rehearse(&members, &[1; 32]).unwrap();
        let blinded = Blinded::new(&[b"a".to_vec(), b"b".to_vec()], &[2; 32]).unwrap();
        let honest =
            |member: Member| Ok(shares[&member].answer(blinded.batch(), &[3; 32]).encode());
        let faulty = |member: Member| match member.0[0] {
            1 => Err("down".to_owned()),
            4 => honest(members[4]),
            _ => honest(member),
        };
        let expected = blinded.finish(&Panel::default().ask(&key, blinded.batch(), &honest));
        let mut panel = Panel::default();
        assert_eq!(blinded.finish(&panel.ask(&key, blinded.batch(), &faulty)), expected);
        let named = [(members[0], Fault::Silent("down".into())), (members[3], Fault::Lied)];
        assert_eq!(panel.faults(), &BTreeMap::from(named));

        let third =
            |member: Member| if member == members[6] { Ok(Vec::new()) } else { honest(member) };
        assert!(expected.is_ok() && !panel.ask(&key, blinded.batch(), &third).is_enough());
    }
}
