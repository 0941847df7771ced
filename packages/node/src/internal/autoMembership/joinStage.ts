/** How far a node has come in joining, what it reports there, and when it tries again. */
import * as Backoff from "effect-raft/shared/Backoff"
import * as Data from "effect/Data"

type Empty = Record<never, never>

export type JoinStage = Data.TaggedEnum<{
  Searching: Empty
  WrongAddress: { readonly address: string; readonly cause: string }
  /** `silent` has the peers that did not respond, and `unlisted` the voters that this node's list omits. */
  NoLeader: { readonly silent: ReadonlyArray<string>; readonly unlisted: ReadonlyArray<string> }
  SeveralClusters: Empty
  ForeignData: Empty
  MissedRecovery: Empty
  Unlisted: { readonly name: string }
  NameInUse: { readonly by: string }
  RequestFailed: { readonly cause: string }
  /** The leader or the membership is changing. */
  Changing: Empty
  Queued: { readonly behind: ReadonlyArray<string> }
  CatchingUp: { readonly predecessors: ReadonlyArray<string> }
  /** The node is a member, but members with another list can still remove it while it is silent. */
  Provisional: Empty
  Joined: Empty
}>

export const JoinStage = Data.taggedEnum<JoinStage>()

const describeNoLeader = ({ silent, unlisted }: Data.TaggedEnum.Value<JoinStage, "NoLeader">): string => {
  if (unlisted.length > 0) {
    return `RAFT_PEERS omits the voters ${unlisted.join(", ")}. If they were stopped, start them again with their ` +
      "volumes and this list (restore `replicas`), and stop them once they are learners"
  }
  if (silent.length === 0) {
    return "no peer has a leader. If most voters have lost their volumes, see `effect-raft recover`"
  }
  // A recovery can give up writes that a stopped peer still has, so it is not advised yet.
  return `no peer has a leader, and there is no response from ${silent.join(", ")}. ` +
    "A StatefulSet starts them only if `replicas` covers the list, with `podManagementPolicy: Parallel`. " +
    "If their addresses have changed, restart them with this list"
}

/** Whether the description has the remedy for scaling down in one step. */
export const hasQuorumAdvice = (stage: JoinStage): boolean => stage._tag === "NoLeader" && stage.unlisted.length > 0

/** What the node waits for, as a clause about the node. */
export const describe: (stage: JoinStage) => string = JoinStage.$match({
  Searching: () => "it is looking for the leader",
  WrongAddress: ({ address, cause }) => `it does not reach itself at ${address}, its address in RAFT_PEERS: ${cause}`,
  NoLeader: describeNoLeader,
  SeveralClusters: () => "its peers belong to different clusters. Check RAFT_PEERS and the peers' volumes",
  ForeignData: () => "its data is from another cluster. Give it its own volume, or an empty one",
  MissedRecovery: () => "its data is from before a disaster recovery. Give it an empty volume",
  Unlisted: ({ name }) =>
    `RAFT_PEERS does not list ${name}, so the cluster has no address for it. Add it to RAFT_PEERS, or stop it ` +
    "(lower `replicas`)",
  NameInUse: ({ by }) => `${by} has the same name, and has responded recently`,
  RequestFailed: ({ cause }) => `its request to the leader failed: ${cause}`,
  Changing: () => "the leader or the membership is changing",
  Queued: ({ behind }) => `${behind.join(", ")} must catch up first`,
  CatchingUp: ({ predecessors }) =>
    predecessors.length === 0 ? "it is catching up" : `it is catching up to replace ${predecessors.join(", ")}`,
  Provisional: () => "it has joined",
  Joined: () => "it has joined"
})

/** The attempts before the backoff starts. They outlast an election, and the wait for a predecessor's silence. */
const promptAttempts = 6
const backoff = { first: 1, longest: 8 }

/** The election timeouts until the next attempt. `repeats` counts the preceding attempts that ended in this stage. */
export const delayAfter = ({ _tag }: JoinStage, repeats: number): number => {
  if (_tag === "Provisional") return backoff.longest
  // A node in a crash loop would take every turn from a queued node that backs off.
  if (_tag === "Queued") return backoff.first
  return Backoff.after(backoff, Math.max(0, repeats - promptAttempts))
}
