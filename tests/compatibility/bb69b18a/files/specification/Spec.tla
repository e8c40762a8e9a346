---- MODULE Spec ----
EXTENDS Base
Bounded == \A s \in Servers : currentTerm[s] <= MaxTerm /\ state[s] # Observer
TermGrows == [][\A s \in Servers : currentTerm'[s] >= currentTerm[s]]_currentTerm
Vacuous == \A s \in Servers : currentTerm[s] > MaxTerm => state[s] = "Follower"
NoPrimary == \A s \in Servers : state[s] # Primary
NoMail == inbox = {}
====
