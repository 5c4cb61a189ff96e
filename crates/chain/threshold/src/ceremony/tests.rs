//! Ceremonies with members that are missing, lie, come and go.

use super::*;
use crate::{Share, Tally};

type Shares = BTreeMap<Member, Share>;

fn member(number: u8) -> Member {
    Member([number; 32])
}

fn player(ceremony: &Ceremony, number: u8) -> Player {
    Player::new(member(number), &[number + 16 * ceremony.context[0]; 32])
}

fn open(number: u8, seats: &[u8], previous: Option<&Key>) -> Ceremony {
    Ceremony::new([number; 32], seats.iter().copied().map(member).collect(), previous.cloned())
}

/// Lets these members post what they can in the present phase, and then ends it.
fn play(ceremony: &mut Ceremony, present: &[u8], shares: &Shares) {
    let phase = ceremony.phase;
    for number in present {
        let share = shares.get(&member(*number));
        let message = player(ceremony, *number).message(ceremony, share, &[*number; 32]);
        if let Some(message) = message.filter(|_| ceremony.phase == phase) {
            ceremony.take(member(*number), &message).unwrap();
        }
    }
    if ceremony.phase == phase {
        ceremony.proceed();
    }
}

fn finish(mut ceremony: Ceremony, present: &[u8], shares: &Shares) -> Option<(Key, Shares)> {
    while ceremony.is_running() {
        play(&mut ceremony, present, shares);
    }
    let share = |it: &u8| Some((member(*it), player(&ceremony, *it).share(&ceremony)?));
    Some((ceremony.key()?, present.iter().filter_map(share).collect()))
}

/// Whether the shares of a quorum give the key's secret.
fn is_shared(key: &Key, shares: &Shares) -> bool {
    let base = Batch::of(vec![RistrettoPoint::mul_base(&Scalar::ONE)]);
    let mut tally = Tally::new(key, &base);
    for (member, share) in shares {
        tally.add(*member, &share.answer(&base, &[0; 32]).encode()).unwrap();
    }
    group::element(&tally.products().unwrap()[0]) == key.public
}

fn bytes(message: &Message) -> Vec<u8> {
    borsh::to_vec(message).unwrap()
}

const SEVEN: &[u8] = &[1, 2, 3, 4, 5, 6, 7];

#[test]
fn five_of_seven_make_a_key_and_four_do_not() {
    let (key, shares) = finish(open(1, SEVEN, None), &SEVEN[2..], &Shares::new()).unwrap();
    assert_eq!((key.threshold, key.holders.len()), (5, 5));
    assert!(is_shared(&key, &shares));
    assert!(finish(open(1, SEVEN, None), &SEVEN[3..], &Shares::new()).is_none());
}

#[test]
fn a_dealer_of_a_bad_piece_is_named_and_left_out() {
    let mut ceremony = open(1, SEVEN, None);
    play(&mut ceremony, SEVEN, &Shares::new());
    let mut deal = player(&ceremony, 2).deal(&ceremony, None, &[2; 32]).unwrap();
    deal.pieces.insert(member(5), [1; 32]);
    deal.pieces.insert(member(6), [255; 32]);
    ceremony.take(member(2), &bytes(&Message::Deal(deal))).unwrap();
    play(&mut ceremony, SEVEN, &Shares::new());

    // An honest dealer cannot be blamed, with the true key or with another.
    let true_key = player(&ceremony, 2).disclose(&ceremony.deals[&member(1)], &[0; 32]).unwrap();
    let other_key = Complaint { shared: ceremony.players[&member(3)], ..true_key.clone() };
    for complaint in [true_key, other_key] {
        let slander = Message::Confirm { complaints: [(member(1), complaint)].into() };
        assert_eq!(ceremony.take(member(2), &bytes(&slander)), Err(MessageError::Invalid));
    }
    play(&mut ceremony, SEVEN, &Shares::new());
    assert_eq!(ceremony.guilty(), &BTreeSet::from([member(2)]));
    let (key, shares) = finish(ceremony, SEVEN, &Shares::new()).unwrap();
    assert!(shares.len() == 7 && is_shared(&key, &shares));
}

#[test]
fn messages_of_others_and_of_other_ceremonies_do_not_count() {
    let (mut ceremony, other) = (open(1, SEVEN, None), open(2, SEVEN, None));
    let of_first = |of: &Ceremony| player(of, 1).message(of, None, &[1; 32]).unwrap();
    let join = of_first(&ceremony);
    for message in [&join[..], &of_first(&other), &join[1..], &[]] {
        assert_eq!(ceremony.take(member(2), message), Err(MessageError::Invalid));
    }
    assert_eq!(ceremony.take(member(1), &of_first(&other)), Err(MessageError::Invalid));
    assert_eq!(ceremony.take(member(8), &join), Err(MessageError::NotAwaited));
    ceremony.take(member(1), &join).unwrap();
    assert_eq!(ceremony.take(member(1), &join), Err(MessageError::NotAwaited));
    play(&mut ceremony, SEVEN, &Shares::new());

    let deal = |number| player(&ceremony, number).deal(&ceremony, None, &[3; 32]).unwrap();
    let (first, own) = (deal(1), deal(2));
    let false_deals = [
        Deal { ephemeral: first.ephemeral, ..own.clone() },
        Deal { commitments: first.commitments.clone(), ..own.clone() },
        Deal { commitments: own.commitments[..4].to_vec(), ..own.clone() },
        Deal { pieces: BTreeMap::new(), ..own },
        first,
    ];
    for deal in false_deals {
        let taken = ceremony.take(member(2), &bytes(&Message::Deal(deal)));
        assert_eq!(taken, Err(MessageError::Invalid));
    }
}

#[test]
fn the_key_stays_when_members_change_and_old_shares_are_useless() {
    let (old, old_shares) = finish(open(1, SEVEN, None), SEVEN, &Shares::new()).unwrap();
    let seats = &[3, 4, 5, 6, 7, 8, 9, 10, 11, 12];
    let (new, shares) = finish(open(2, seats, Some(&old)), seats, &old_shares).unwrap();
    assert_eq!((new.public, new.threshold, new.holders.len()), (old.public, 7, 10));
    assert!(is_shared(&new, &shares));

    // Four shares from before and six from after are no quorum together.
    let (before, after) = (old_shares.iter().take(4), shares.iter().skip(4));
    let (members, stolen): (Vec<Member>, Vec<Scalar>) =
        before.chain(after).map(|(member, share)| (*member, *share.0)).unzip();
    let guess: Scalar = lagrange(&members).iter().zip(stolen).map(|(it, share)| it * share).sum();
    assert_ne!(group::element(&RistrettoPoint::mul_base(&guess)), old.public);

    // Without a quorum of the old holders there is no new sharing.
    assert!(finish(open(3, &seats[1..], Some(&old)), seats, &old_shares).is_none());
}

#[test]
fn a_new_sharing_changes_no_key_and_leaves_no_holder_out() {
    let (key, shares) = finish(open(1, SEVEN, None), SEVEN, &Shares::new()).unwrap();
    assert!(finish(open(2, SEVEN, Some(&key)), &SEVEN[1..], &shares).is_none());

    let mut ceremony = open(2, SEVEN, Some(&key));
    play(&mut ceremony, SEVEN, &shares);
    let foreign = player(&ceremony, 1).message(&ceremony, shares.get(&member(2)), &[1; 32]);
    assert_eq!(ceremony.take(member(1), &foreign.unwrap()), Err(MessageError::Invalid));

    // A member that has lost its share gets one again.
    let mut left = shares;
    left.remove(&member(1));
    let (again, shares) = finish(ceremony, SEVEN, &left).unwrap();
    assert!(again.public == key.public && shares.len() == 7 && is_shared(&again, &shares));
}

#[test]
fn newcomers_do_not_take_the_places_of_slow_holders() {
    let (key, shares) = finish(open(1, SEVEN, None), &SEVEN[2..], &Shares::new()).unwrap();
    let mut ceremony = open(2, SEVEN, Some(&key));
    play(&mut ceremony, SEVEN, &shares);
    play(&mut ceremony, SEVEN, &shares);
    assert!(finish(ceremony, &SEVEN[..5], &shares).is_none());
}
