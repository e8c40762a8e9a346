---- MODULE Unchecked ----
EXTENDS Spec
====
