---- MODULE Violated ----
EXTENDS Spec
====
