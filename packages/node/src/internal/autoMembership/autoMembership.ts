/** Runs the rules of `PeerPlan` through the requests that an operator would send, so any release can be the leader. */
import { hostOf } from "@effect-raft/storage/shared/OtherLogs"
import { LogPosition, Membership } from "effect-raft/engine"
import type { Named } from "effect-raft/MemberList"
import * as Operator from "effect-raft/Operator"
import * as Raft from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as PeerPlan from "./peerPlan.ts"

export interface Options {
  readonly peers: ReadonlyArray<Named>
  readonly cluster: string | undefined
  readonly electionTimeout: number
}

/**
 * In election timeouts: the polling interval, the silence after which a member is not responding, and how long `resize`
 * must give the same answer. The last must exceed the second, because a new leader counts silence from its election.
 */
const [interval, silence, stability] = [1, 4, 10] as const

/** Undefined unless the node leads, and its last change is complete. `expected` detects a change between the reads. */
const viewOf = Effect.fnUntraced(function*(node: Operator.RemoteNode, { electionTimeout }: Options) {
  const { commit, id, membershipIndex: expected, role, term } = yield* node.status
  if (role !== "leader" || expected > commit) return undefined
  const { members } = yield* node.explain()
  const { last, membership } = yield* node.summary
  if (last.index < expected || Membership.isJoint(membership)) return undefined
  const heard = members.filter(({ heardAgo }) => heardAgo < silence * electionTimeout)
  return { node, expected, term, membership, responding: [id, ...heard.map((member) => member.id)] }
})

const probe = (address: string, cluster: string | undefined) =>
  Effect.gen(function*() {
    const operator = yield* Operator.connect({ members: [{ address }], cluster, name: "RAFT_AUTO_MEMBERSHIP" })
    const node = operator.node(address)
    const [{ id, leader }, { membership: { origin } }] = [yield* node.status, yield* node.summary]
    return [{ address, id, leader, operator, origin }]
  }).pipe(Effect.orElseSucceed(() => []))

/** The node is a member, but checks again from time to time, because members with another list can still remove it. */
const joined = "it has joined"

/** One attempt. Returns why another is needed, or undefined. */
const tryToJoin = Effect.fnUntraced(function*(options: Options) {
  const { cluster, peers } = options
  const { id, last, membership: { origin } } = yield* (yield* Raft.Raft).summary
  const address = peers.find((peer) => peer.id === hostOf(id))?.address
  const found = (yield* Effect.forEach(peers, (peer) => probe(peer.address, cluster), { concurrency: 8 })).flat()
  if (address !== undefined && !found.some((peer) => peer.address === address && peer.id === id)) {
    return `it does not reach itself at ${address}`
  }
  const related = found.filter((peer) => peer.origin !== undefined && peer.origin === (origin ?? peer.origin))
  if (new Set(related.map((peer) => peer.origin)).size > 1) return "its peers belong to different clusters"
  const contact = related.find((peer) => peer.id === peer.leader) ?? related.find((peer) => peer.leader !== undefined)
  if (contact?.leader === undefined) {
    return found.some((peer) => peer.leader !== undefined) ? "its data is from another cluster" : "no peer has a leader"
  }
  const view = yield* viewOf(contact.operator.node(contact.leader), options)
  if (view === undefined) return "the leader or the membership is changing"
  // This disk may have the only copy of the writes that the recovery gave up.
  const missedRecovery = last.index > 0 && LogPosition.epochOf(last.term) < LogPosition.epochOf(view.term)
  if (missedRecovery && !Membership.isMember(view.membership, id)) {
    return "its data is from before a disaster recovery. Give it an empty volume"
  }
  const change = PeerPlan.join(view, { id, address, names: peers.map((peer) => peer.id) })
  if (change === undefined) return PeerPlan.isAgreed(view, id) ? undefined : joined
  if (typeof change === "string") return change
  yield* view.node.changeMembership(change, { expected: view.expected })
  return "it is catching up"
}, Effect.scoped)

const keepResizing = Effect.fnUntraced(function*(options: Options) {
  const raft = yield* Raft.Raft
  let previous: PeerPlan.Replace | undefined
  for (let stable = 0;; stable += interval) {
    yield* Effect.sleep(interval * options.electionTimeout)
    const view = yield* viewOf(raft, options)
    const change = view && PeerPlan.resize(view)
    if (!Equal.equals(change, previous)) stable = 0
    previous = change
    if (view === undefined || change === undefined || stable < stability) continue
    stable = 0
    const [members, voters] = [change.members.map(({ id }) => id).join(", "), change.voters.join(", ")]
    yield* Effect.logInfo(`following RAFT_PEERS: the members become ${members}, and the voters ${voters}`)
    yield* raft.changeMembership(change, { expected: view.expected }).pipe(
      Effect.catchTag("MembershipError", ({ message }) => Effect.logWarning(message)),
      Effect.ignore
    )
  }
})

/**
 * `wait` ends once this node is ready, and has replaced its predecessor. If it ended sooner, a rollout could take away
 * a second voter. A node joins only after a start, so an operator can still remove it.
 */
export const start = Effect.fnUntraced(function*(options: Options) {
  const raft = yield* Raft.Raft
  const { id } = yield* raft.status
  const pause = Effect.sleep(interval * options.electionTimeout)
  const attempt = Effect.catch(tryToJoin(options), ({ message }) => Effect.succeed(message))
  let reason: string | undefined = "it is joining"
  yield* Effect.forkScoped(keepResizing(options))
  yield* Effect.forkScoped(Effect.gen(function*() {
    while ((reason = yield* attempt) !== undefined) {
      yield* reason === joined ? Effect.sleep(stability * options.electionTimeout) : pause
    }
  }))
  const hasJoined = Effect.map(
    Effect.andThen(Raft.ready, raft.status),
    ({ members }) => members.some((member) => member.id === id) && PeerPlan.predecessorsOf(members, id).length === 0
  )
  const wait = Effect.gen(function*() {
    while (!(yield* hasJoined)) yield* pause
  })
  return { wait, reason: () => reason }
})
