use super::{MAX, MIN, Node, Tree};
use proptest::prelude::*;
use std::collections::BTreeMap;

/// Enough for three levels.
const KEYS: usize = 2 * MAX * MAX;

/// Checks the sizes of the nodes and the depths of the leaves. Returns the height.
fn check_balance(node: &Node<usize, usize>, min: usize) -> usize {
    assert!((min..=MAX).contains(&node.len()), "{} entries", node.len());
    let Node::Branch(children) = node else { return 1 };
    let heights: Vec<_> = children.iter().map(|(_, child)| check_balance(child, MIN)).collect();
    assert!(heights.len() > 1 && heights.iter().all(|height| *height == heights[0]));
    heights[0] + 1
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 20, ..crate::fixed() })]

    /// Each run of operations ascends, descends or jumps through the keys.
    #[test]
    fn a_tree_and_its_clones_behave_like_btree_maps(
        runs in prop::collection::vec(
            (0..5, 0..KEYS, prop_oneof![Just(1), Just(KEYS - 1), 0..KEYS], 0..KEYS),
            10,
        ),
    ) {
        let (mut tree, mut model, mut clones) = (Tree::default(), BTreeMap::new(), Vec::new());
        for (operation, first, stride, count) in runs.into_iter().chain([(0, 0, 77, KEYS)]) {
            for step in 0..count {
                let key = (first + step * stride) % KEYS;
                prop_assert_eq!(tree.get(&key), model.get(&key));
                match operation {
                    0 | 1 => prop_assert_eq!(tree.remove(&key), model.remove(&key)),
                    2 | 3 => {
                        tree.insert(key, step);
                        model.entry(key).or_insert(step);
                    }
                    _ => {
                        let values = [tree.get_mut(&key).unzip().1, model.get_mut(&key)];
                        values.into_iter().flatten().for_each(|value| *value += 1);
                    }
                }
                if step % 300 == 0 {
                    clones.push((tree.clone(), model.clone(), key));
                }
            }
            let mut values = model.values();
            let in_order = |value: &mut usize| (values.next() == Some(value)).then_some(()).ok_or(());
            prop_assert_eq!((tree.try_for_each_mut(in_order), values.len()), (Ok(()), 0));
        }
        prop_assert_eq!(check_balance(&tree.root, 0), 1);
        for (clone, mut model, key) in clones {
            check_balance(&clone.root, 0);
            prop_assert_eq!(clone == tree, model.is_empty());
            prop_assert_eq!((clone.len(), clone.first_key()), (model.len(), model.keys().next()));
            prop_assert!(clone.iter().copied().eq(model.clone()));
            prop_assert!(clone.iter_from(key).copied().eq(model.split_off(&key)));
        }
    }
}
