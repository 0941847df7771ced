/**
 * Handlers for operator requests: membership changes and leadership transfers.
 *
 * They are not authenticated. Expose the port only on a trusted network.
 */
import * as Address from "@effect-raft/transport/Address"
import { Effect, Option, Schema, Struct } from "effect"
import type { Membership } from "effect-raft/engine"
import type * as Raft from "effect-raft/Raft"
import { type Fatal, type MembershipError, NotLeader, type TransferError, type Unknown } from "effect-raft/RaftError"
import { Buffer } from "node:buffer"
import { type BodyReader, type Exchange } from "./BodyReader.ts"
import * as Json from "./Json.ts"
import * as Reply from "./Reply.ts"
import type * as Route from "./Route.ts"

export type Failure = NotLeader | Unknown | Fatal | MembershipError | TransferError | Reply.Rejection

/** The maximum request body size. The JSON of any member fits, even with fully escaped names. */
const maxBodyBytes = 16 * 1024

/** The wire protocol cannot carry longer names. */
const maxNameBytes = 255

/** Rejects surrounding whitespace, which would make a different name that looks the same. */
const isName = (name: string) =>
  name !== "" && name.trim() === name && name.isWellFormed() && Buffer.byteLength(name) <= maxNameBytes

const Name = Schema.String.check(Schema.makeFilter((name) => isName(name)))

/** Whether other nodes can dial the address: `host:port`, or `unix:/path` for nodes on one machine. */
const isAddress = (address: string) =>
  Option.exists(Option.fromUndefinedOr(Address.locate(address)), (location) => "path" in location || location.port > 0)

const readMember = Json.reader(
  Schema.Struct({
    id: Name,
    address: Schema.String.check(Schema.makeFilter((address) => isAddress(address))),
    role: Schema.Literals(["voter", "learner"]),
    metadata: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
    priority: Schema.optionalKey(Schema.Natural),
    isWitness: Schema.optionalKey(Schema.Boolean)
  }),
  `{"id":string,"address":"host:port" or "unix:/path","role":"voter" or "learner"}`
)

const readAddress = Json.reader(
  Schema.Struct({ address: Schema.String.check(Schema.makeFilter((address) => isAddress(address))) }),
  `{"address":"host:port" or "unix:/path"}`
)

const readTransfer = Json.reader(Schema.Struct({ to: Name }), `{"to":string}`)

export class Admin {
  readonly #raft: Raft.Raft["Service"]
  readonly #bodyReader: BodyReader

  constructor(raft: Raft.Raft["Service"], bodyReader: BodyReader) {
    this.#raft = raft
    this.#bodyReader = bodyReader
  }

  handle(route: Route.Admin, exchange: Exchange): Effect.Effect<Reply.Reply, Failure> {
    switch (route._tag) {
      case "AddMember":
        return Effect.flatMap(
          this.#bodyReader.read(exchange, maxBodyBytes),
          (body) => this.#add(body, route.conditions)
        )
      case "Promote":
      case "Remove":
        return this.#change({ _tag: route._tag, id: route.id }, route.conditions, route.id)
      case "Move":
        return Effect.flatMap(this.#bodyReader.read(exchange, maxBodyBytes), (body) => this.#move(route, body))
      case "Transfer":
        return Effect.flatMap(this.#bodyReader.read(exchange, maxBodyBytes), (body) => this.#transfer(body))
      case "AbortTransfer":
        return this.#abortTransfer
    }
  }

  #add(body: string, conditions: Route.Conditions) {
    return Effect.flatMap(
      readMember(body),
      ({ role, ...member }) => this.#change({ _tag: role === "voter" ? "AddVoter" : "AddLearner", member }, conditions)
    )
  }

  /** Updates a member's address, leaving the rest of the membership unchanged. */
  #move({ conditions, id }: { readonly id: string; readonly conditions: Route.Conditions }, body: string) {
    return Effect.gen({ self: this }, function*() {
      const { address } = yield* readAddress(body)
      const { members, membershipIndex } = yield* this.#raft.status
      const moved = members.map((each) => {
        const member = Struct.omit(each, ["role"])
        return each.id === id ? { ...member, address } : member
      })
      const voters = members.filter(({ role }) => role === "voter").map((member) => member.id)
      const change = { _tag: "Replace", members: moved, voters } as const
      const { expected = membershipIndex, ignoresHealth } = conditions
      if (!members.some((member) => member.id === id)) return Reply.memberNotFound
      return yield* this.#change(change, { expected, ignoresHealth })
    })
  }

  /** Applies a membership change. `existing` is the ID of the member to change; an unknown ID gets a 404. */
  #change(change: Membership.Change, conditions: Route.Conditions, existing?: string) {
    const { changeMembership, status } = this.#raft
    const isUnknown = Effect.map(
      status,
      ({ members }) => existing !== undefined && !members.some(({ id }) => id === existing)
    )
    return changeMembership(change, conditions).pipe(
      Effect.map((index) => Reply.json({ index })),
      Effect.catchTag(
        "MembershipError",
        (error) =>
          Effect.flatMap(
            isUnknown,
            (unknown) =>
              unknown && error.reason === "Invalid" ? Effect.succeed(Reply.memberNotFound) : Effect.fail(error)
          )
      )
    )
  }

  /** Only the leader can have a transfer to abort. On other nodes the call would succeed without effect. */
  get #abortTransfer() {
    const { abortTransfer, status } = this.#raft
    return Effect.flatMap(
      status,
      ({ leader, role, stopped }): Effect.Effect<Reply.Reply, NotLeader | Fatal> =>
        // On a stopped node, the call fails with the fatal error.
        role === "leader" || stopped !== undefined
          ? Effect.as(abortTransfer, Reply.json({}))
          : Effect.fail(new NotLeader({ leader }))
    )
  }

  #transfer(body: string) {
    return Effect.flatMap(
      readTransfer(body),
      ({ to }) => Effect.map(this.#raft.transfer(to), (leader) => Reply.json({ leader }))
    )
  }
}
