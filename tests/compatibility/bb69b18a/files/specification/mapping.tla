Servers == Server
Primary == Leader
Observer == OtherRole(1)
