/** Identifies the clusters in which a comparison of the members may be unable to find the leader's wrong rows. */

interface Member {
  readonly role?: "voter" | "learner"
  readonly isWitness?: boolean | undefined
}

/**
 * Whether the leader forms a quorum alone or with witnesses. All other databases can then fall behind, and be replaced
 * with the leader's snapshot.
 */
export const leaderCommitsAlone = (members: ReadonlyArray<Member>): boolean => {
  const voters = members.filter(({ role }) => role !== "learner")
  return 2 * (1 + voters.filter(({ isWitness }) => isWitness === true).length) > voters.length
}
