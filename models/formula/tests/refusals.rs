//! Mistakes, with the place and the remedy that each error names.

use crate::meaning::evaluate;

/// Each line has a text with `‸` before the place of its mistake, and a part of the message. `⏎`
/// is a line break, `␍` a carriage return, and `⇥` a tab.
const MISTAKES: &str = r#"
P == \A i \in Server : state[i] # ‸leader                        | the roles are Follower, Candidate and Leader
P == \A i \in Server : state[i] # ‸follower                      | did you mean `Follower`?
P == \A i \in Server : TRUE \/ log[i][1].‸trem = 1               | did you mean `term`?
P == \A i \in Server : FALSE => ‸comitIndex[i] = 0               | did you mean `commitIndex`?
P == \A i \in Server : ‸current_term[i] = 0                      | did you mean `currentTerm`?
P == LET U(x) == ‸Lenn(x) IN TRUE                                | did you mean `Len`?
F(x) == TRUE⏎P == F(‸lgo)                                        | unknown name `lgo`
P == \A i \in Server : votedFor[i] # ‸n1                         | servers have no names
P == log[‸i] = <<>>                                              | bind it
P == ‸P                                                          | only earlier ones
P == ‸sent = {}                                                  | write a step property
P(i) == \A m \in sent : m.mtype # ‸AppendRejected                | test `msuccess`
P(i) == ‸sent' = {}                                              | remove the prime
P(i) == \A m \in sent : m.‸term > 0                              | did you mean `mterm`?
P(i) == \A m \in sent : m.mtype # ‸Busy                          | needs MessageType
Got(T) == \E m \in received : m.mtype = ‸T                       | write LOCAL before it
P == ‸messages = {}                                              | cannot read messages
VARIABLES log, ‸voterLog                                         | use `votesGranted`
P == \A n \in ‸Nat : TRUE                                        | quantify over a range
P == \A i, j \in Server : ‸i < j                                 | no order
P == state[‸CHOOSE i \in Server : TRUE] = Leader                 | only among integers
P == state[‸1] = Leader                                          | has the type Int, but needs Server
P == \A i \in Server : log[i][1] # ‸1                            | has the type Int, but needs Entry
P == \A i \in Server : state[i] # ‸"Leader"                      | without quotes
P == ‸currentTerm > 0                                            | apply it
P == \A i \in Server : i.‸term = 0                               | write variables as `currentTerm[i]`
P == \A i \in Server : ‸log(i) = <<>>                            | applied as `log[i]`
P == \A i \in Server : commitIndex‸[i]                           | compare it
P == \A i \in Server : \A e \in log‸[i] : TRUE                   | try `DOMAIN
P == ‸SubSeq(<<>>, 1) = <<>>                                     | SubSeq(_, _, _)
P == (IF TRUE THEN 1 ELSE ‸Nil) = 1                              | this branch
F(x) == x + 1⏎P == ‸F(TRUE) = 1                                  | in this use of `F`, line 1, column 9
P == TRUE⏎‸P == FALSE                                            | already defined at line 1, column 1
P == \A i, ‸i \in Server : TRUE                                  | already defined
P == [a |-> 1, ‸a |-> 2].a = 1                                   | twice
P == TRUE \/ FALSE ‸/\ FALSE                                     | add parentheses
P == 1 < 2 ‸< 3                                                  | add parentheses
P == 1 + 2 ‸% 3 = 0                                              | add parentheses
P == 1 ‸== 1                                                     | a comparison is written `=`
P ‸= TRUE                                                        | `Name == ...`
‸\A i \in Server : TRUE                                          | a definition such as
P == 1 ‸!= 2                                                     | write `#`
P == TRUE ‸&& TRUE                                               | write `/\`
P == TRUE ‸and TRUE                                              | write `/\`
P == TRUE ‸-> TRUE                                               | `=>`
P == {} ‸\subseteqq {}                                           | did you mean `\subseteq`?
P == \A i ‸: TRUE                                                | name a set
P == ‸[]TRUE                                                     | temporal formulas
P == ‸[TRUE]_vars                                                | temporal formulas
P == ‸<>TRUE                                                     | --until
‸P == <>[]TRUE                                                   | quorate check
P == ‸<>[]TRUE /\ TRUE                                           | its own definition
P == ‸[]<>1 = 1                                                  | `[]<>(P)`
P == TRUE => TRUE ‸~> TRUE                                       | whole definitions
P == TRUE ~> TRUE ‸~> TRUE                                       | add parentheses
P == TRUE ~> ‸[]TRUE                                             | describe one state
P == \E i \in Server : TRUE ‸~> TRUE                             | inside the parentheses
LOCAL P == ‸<>[]TRUE                                             | no parameters or LOCAL
P == <>[]TRUE⏎Q == ‸P                                            | used nowhere
P == <>[]‸1                                                      | needs Bool
P == []<>(‸state' = state)                                       | cannot describe a step
P == []<>‸<<TRUE>>_vars                                          | about steps
‸P == []<>(leaders = {})                                         | cannot read the history
P == ‸WF_vars(TRUE)                                              | the fairness is fixed
P == state \in ‸[Server -> {Leader}]                             | fixed types
P == [state ‸EXCEPT                                              | not in the subset
P == TRUE⏎‸THEOREM P                                             | remove the statement
P == matchIndex[Nil‸, Nil] = 0                                   | f[i][j]
P == ‸99999999999999999999 > 0                                   | not a number
P == (‸TRUE                                                      | expected `)`, but the text ends here
P == TRUE ‸(* open                                               | add `*)`
P == ‸§                                                          | U+00A7
P == TRUE \* why‸␍Q == FALSE                                     | LF or CRLF
P == /\ (TRUE⏎  ‸\/ TRUE)                                        | indent it further
P == /\ FALSE⏎‸⇥=> FALSE                                         | indent with spaces
P == TRUE⏎====⏎‸Q == FALSE                                       | move it above
‸Q(i) == FALSE⏎---- MODULE m ----                                | move it below
P == \A i \in Server : ‸commitIndex'[i] >= 0                     | `Name(i) == ...`
P(i) == \A j \in Server : ‸commitIndex'[j] >= 0                  | only the server that acts
P(i) == commitIndex'[i] <= Len(‸committed)                       | only the server that acts
P(i) == ‸state' = state                                          | only the server that acts
P(i) == ‸log'[votedFor[i]] = log[i]                              | only the server that acts
P(i) == commitIndex‸''[i] = 0                                    | two primes
P(i) == ‸restarted'                                              | remove the prime
‸P(i, j) == matchIndex'[i][j] >= 0                               | never checked
P == \A i \in Server : log[i]‸[1].term > 0                       | for i = n1: index 1 is outside a sequence of length 0
P == \E i \in Server : log[i]‸[1].term > 0                       | index 1 is outside
P == \A i \in Server : log‸[votedFor[i]] = <<>>                  | Nil is no server
P == ‸Max({}) = 0                                                | the set is empty
P == 1 ‸\div 0 = 0                                               | the divisor is 0
P == 9223372036854775807 ‸+ 1 = 0                                | exceeds 64 bits
P == ‸CASE FALSE -> TRUE                                         | OTHER
"#;

#[test]
fn mistakes_are_refused_with_their_place_and_a_remedy() {
    let mut wrong = Vec::new();
    for row in MISTAKES.trim().lines() {
        let (text, remedy) = row.rsplit_once("  | ").expect("two columns");
        let text = text.trim_end().replace('⏎', "\n").replace('␍', "\r").replace('⇥', "\t");
        let before: Vec<&str> = text.split('‸').next().expect("a mark").split('\n').collect();
        let place = (before.len(), 1 + before[before.len() - 1].chars().count());
        match evaluate(&text.replace('‸', "")) {
            Err(error)
                if (error.position.line, error.position.column) == place
                    && error.message.contains(remedy) => {}
            other => wrong.push(format!("{row}\n{other:?}")),
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
