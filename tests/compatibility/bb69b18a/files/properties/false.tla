(* False on purpose. *)
NoCommit == \A i \in Server : commitIndex[i] = 0
