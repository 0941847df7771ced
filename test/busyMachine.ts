/**
 * Node settings for real-time tests whose subject is not elections. With the defaults, half a second without CPU time
 * or one slow fsync deposes the leader, and its pending requests fail. A new cluster waits at least one election
 * timeout for its first leader, so a longer one slows every test.
 */
export const busyMachine = { electionTimeout: 2000, maxDiskStall: 60_000, requestTimeout: 60_000 }
