\* The leader that a server knows.
LeaderKnowsItself(i) == state'[i] = Leader => leader'[i] = i
