//! The reasons for which rules do not judge a case.

#[derive(Clone, Copy, Debug)]
pub(crate) enum Excuse {
    Change,
    CutFromLeader,
    DiskError,
    Disturbed,
    EarlierFault,
    EarlyFault,
    Fault,
    ForgottenRemovals,
    ForgottenWrite,
    FullLog,
    HeldVersion,
    InexactDeadline,
    InterruptedTransfer,
    JoinsOrLeaves,
    KnowsNoMember,
    LaterFault,
    LeaderHindered,
    LeaderlessStart,
    LongSearch,
    LostServer,
    MemoryBudget,
    NoBudget,
    NoEarlierTerm,
    NoIntactLog,
    NoLastingQuorum,
    NoMember,
    NoRejection,
    NoReply,
    NoTimeToLearn,
    OldVersion,
    OnlyVoter,
    OriginalMayBeSilent,
    PacketLoss,
    PromiseRestarted,
    RecentFault,
    ServerDown,
    ShortQueues,
    SilentClient,
    SlowCluster,
    SlowDisks,
    TimeInDoubt,
    TornWrite,
    UnequalServers,
    Unreachable,
    Unsettled,
    WrongClock,
    WrongSettings,
}

impl Excuse {
    /// Returns the first excuse whose condition holds.
    pub(crate) fn first<const N: usize>(excuses: [(bool, Excuse); N]) -> Option<Excuse> {
        excuses.into_iter().find(|(holds, _)| *holds).map(|(_, excuse)| excuse)
    }
}
