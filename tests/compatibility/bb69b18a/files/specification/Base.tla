---- MODULE Base ----
EXTENDS Naturals
CONSTANTS Servers, Primary, Observer, MaxTerm
VARIABLES state, currentTerm, inbox
Init == inbox = {}
Next == inbox' = inbox
====
