\* False on purpose.
AllLead == []<>(\A i \in Server : state[i] = Leader)
