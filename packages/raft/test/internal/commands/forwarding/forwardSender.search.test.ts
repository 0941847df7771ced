import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as Exit from "effect/Exit"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import {
  decode,
  encode,
  type ForwardingMessage,
  type LeaderResponse
} from "../../../../src/internal/commands/forwarding/forwardingMessages.ts"
import { ForwardReceiver } from "../../../../src/internal/commands/forwarding/forwardReceiver.ts"
import {
  type ForwardedCommand,
  ForwardSender,
  type Receiver
} from "../../../../src/internal/commands/forwarding/forwardSender.ts"
import type { Batch } from "../../../../src/internal/commands/proposalSource.ts"
import { read } from "../../../../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import { collectGarbage } from "../../../fixtures/collectGarbage.ts"
import { leading } from "../../../fixtures/Nodes.ts"
import { permissiveAdmission } from "../../../fixtures/PermissiveAdmission.ts"

const push = (forwarder: ForwardSender, payload: Uint8Array, receiver: Receiver): ForwardedCommand => {
  const command = { payload, receiver, isSent: false }
  forwarder.push(command)
  return command
}

const leader = leading()

type Row = readonly [term: number, bytes: Uint8Array]

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

const entriesOf = (rows: ReadonlyArray<Row>, first: number): Entries.Entries => {
  const parts = rows.map(([term, bytes], position): Entries.Entries => (
    { first: first + position, runs: [{ start: first + position, term }], bytes, ends: [bytes.length] }
  ))
  const [one, ...others] = parts
  if (one === undefined) throw new Error("there are no entries")
  return Entries.concat([one, ...others])
}

/** A node that applies the committed log at its own pace. */
class Node {
  readonly table = new SessionTable()
  readonly appliedCommands: Array<string> = []
  done = 0
  readonly forwarder: ForwardSender | undefined

  constructor(makeForwarder?: (table: SessionTable) => ForwardSender) {
    this.forwarder = makeForwarder?.(this.table)
  }

  apply(log: ReadonlyArray<Row>, to: number): void {
    if (to <= this.done) return
    const { commands, sent } = read(entriesOf(log.slice(this.done, to), this.done + 1), this.table, false)
    this.done = to
    for (const { payload } of commands.toArray()) this.appliedCommands.push(textOf(payload))
    for (const { count, number, offset: position, session } of sent) {
      for (let each = 0; each < count; each++) {
        this.forwarder?.applied(session, number + each, Exit.succeed(textOf(commands.get(position + each).payload)))
      }
    }
    this.forwarder?.release()
  }
}

/**
 * A model of one sender and a series of leaders, without an engine. A new leader keeps the committed entries and
 * possibly more. Messages are lost, duplicated and delayed.
 */
class World {
  readonly random: SeededRandom
  now = 0
  term = 1
  log: Array<Row> = [[1, Uint8Array.of(Entries.Kind.noop)]]
  since = 1
  committed = 0
  readonly sender: Node
  readonly leaders = [new Node(), new Node()]
  private readonly receivers: ReadonlyArray<ForwardReceiver>
  private keys = 0
  private readonly inFlight: Array<{ readonly at: number; readonly deliver: () => void }> = []
  readonly proposed: Array<string> = []
  readonly outcomes = new Map<string, string>()
  private readonly open = new Map<string, ForwardedCommand>()
  /** Whether fault injection has stopped. It stops only for the end of a run. */
  isHealed = false

  constructor(seed: number) {
    this.random = new SeededRandom(seed)
    this.sender = new Node((table) =>
      new ForwardSender({
        sessionTable: table,
        generateKey: () => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, ++this.keys),
        send: (_, message) => this.send(message, (copy) => this.receiver.receive("a", copy)),
        retransmitTimeout: 20,
        maxMessageBytes: 40,
        maxEntriesPerMessage: 2
      })
    )
    this.receivers = this.leaders.map((leader) => this.receiverOf(leader))
  }

  /** A re-elected node reuses the receiver of its previous term. */
  private get receiver(): ForwardReceiver {
    return this.receivers[this.term % 2] ?? assert.fail("there is no leader")
  }

  get leader(): Node {
    return this.leaders[this.term % 2] ?? this.sender
  }

  private get forwarder(): ForwardSender {
    return this.sender.forwarder ?? assert.fail()
  }

  private receiverOf({ table }: Node): ForwardReceiver {
    return new ForwardReceiver({
      id: "leader",
      sessionTable: table,
      maxBytes: 1000,
      maxBatchBytes: 100,
      maxBatchEntries: 4,
      pause: 5,
      admission: permissiveAdmission(),
      checksCommands: () => true,
      respond: (_, response) => {
        const { term } = this
        this.send(response, (copy) => this.forwarder.onResponse(`leader ${term}`, this.now, copy as LeaderResponse))
      }
    })
  }

  /** Every delivered message is encoded and decoded. */
  private send(message: ForwardingMessage, receive: (copy: ForwardingMessage) => void): boolean {
    if (!this.isHealed && this.random.between(0, 9) === 0) return false
    const bytes = encode(message)
    const copies = this.isHealed ? 1 : this.random.pick([0, 1, 1, 1, 2])
    for (let copy = 0; copy < copies; copy++) {
      const delay = this.isHealed ? 1 : this.random.between(0, 30)
      this.inFlight.push({
        at: this.now + delay,
        deliver: () => receive(decode(bytes) ?? assert.fail("the message is corrupt"))
      })
    }
    return true
  }

  propose(): void {
    const name = `${this.proposed.length}`
    this.proposed.push(name)
    const command = push(this.forwarder, new TextEncoder().encode(name), (exit) => {
      this.outcomes.set(name, Exit.isSuccess(exit) ? String(exit.value) : "lost")
      this.open.delete(name)
    })
    this.open.set(name, command)
  }

  /** Cancels a random pending command. */
  cancel(): void {
    const [name, command] = [...this.open][this.random.between(0, this.open.size)] ?? []
    if (name === undefined || command === undefined) return
    command.receiver = undefined
    this.outcomes.set(name, command.isSent ? "cancelled" : "not sent")
    this.open.delete(name)
  }

  elect(): void {
    this.term++
    this.log = this.log.slice(0, this.random.between(this.committed, this.log.length + 1))
    this.log.push([this.term, Uint8Array.of(Entries.Kind.noop)])
    this.since = this.log.length
    const deposed = { isLeader: false, term: undefined, time: undefined, applied: 0, last: this.log.length }
    this.receivers[(this.term + 1) % 2]?.collect(deposed)
  }

  /** The engine accepts or rejects the leader's proposal. */
  private decide({ decided, rows: { bytes, ends } }: Batch): void {
    if (!this.isHealed && this.random.between(0, 5) === 0) {
      return decided({ _tag: "Refused", batch: 1, reason: "Busy" }, this.now, leader)
    }
    const from = this.log.length + 1
    ends.forEach((end, position) => this.log.push([this.term, bytes.slice(ends[position - 1] ?? 0, end)]))
    decided({ _tag: "Accepted", batch: 1, from, to: this.log.length, term: this.term }, this.now, leader)
  }

  tick(): void {
    this.now += this.random.between(1, 5)
    const due = this.inFlight.filter(({ at }) => at <= this.now)
    for (const each of due) this.inFlight.splice(this.inFlight.indexOf(each), 1)
    for (const each of due) each.deliver()
    this.forwarder.flush(this.now, { id: `leader ${this.term}`, term: this.term })
    const ready = this.leader.done >= this.since ? this.term : undefined
    const state = { isLeader: true, term: ready, time: undefined, applied: this.leader.done, last: this.log.length }
    const batch = this.receiver.collect(state)
    if (batch !== undefined) this.decide(batch)
    this.committed = this.random.between(this.committed, this.log.length + 1)
    for (const node of [this.sender, ...this.leaders]) {
      node.apply(this.log, this.random.between(node.done, this.committed + 1))
    }
  }
}

const seeds = Number(process.env["SEEDS"] ?? 100)

const run = (seed: number): World => {
  const world = new World(seed)
  for (let step = 0; step < 150; step++) {
    for (let count = world.random.between(0, 3); count > 0; count--) world.propose()
    if (world.random.between(0, 9) === 0) world.cancel()
    if (world.random.between(0, 19) === 0) world.elect()
    world.tick()
  }
  world.isHealed = true
  world.propose()
  for (let step = 0; step < 2000 && world.outcomes.size < world.proposed.length; step++) world.tick()
  return world
}

describe("the commands of a session", () => {
  it("are applied exactly once and in order, despite leader changes and network faults", () => {
    let [copies, entries, cancelled] = [0, 0, 0]
    for (let seed = 1; seed <= seeds; seed++) {
      const { proposed, log, sender, outcomes } = run(seed)
      const appliedCommands = sender.appliedCommands.map(Number)
      assert.deepStrictEqual(
        appliedCommands,
        [...new Set(appliedCommands)].sort((left, right) => left - right),
        `seed ${seed}`
      )
      assert.strictEqual(outcomes.size, proposed.length, `seed ${seed}: every caller gets an outcome`)
      for (const [name, reply] of outcomes) {
        if (reply === "not sent") assert.notInclude(appliedCommands, Number(name))
        else if (reply !== "cancelled") {
          assert.strictEqual(reply, name)
          assert.include(appliedCommands, Number(name))
        } else cancelled++
      }
      entries += log.length
      copies += log.length - new Set(log.map(([, bytes]) => bytes.join())).size
    }
    assert.isAbove(cancelled, 100, "callers cancelled")
    assert.isBelow(copies / entries, 0.1, "the log has few duplicates")
  })
})

/** A standalone sender whose messages are only recorded. */
const alone = () => {
  const sent: Array<ForwardingMessage> = []
  const network = { isUp: true }
  const table = new SessionTable()
  let keys = 0
  const forwarder = new ForwardSender({
    sessionTable: table,
    generateKey: () => Uint8Array.of(0, 0, 0, 0, 0, 0, 0, ++keys),
    send: (_, message) => network.isUp && sent.push(message) > 0,
    retransmitTimeout: 20,
    maxMessageBytes: 40,
    maxEntriesPerMessage: 100
  })
  /** The sequence number ranges of the messages sent since the last call. */
  const numbers = () =>
    sent.splice(0).map((message) => message._tag === "Commands" ? [message.first, message.last] : message._tag)
  return { table, network, numbers, forwarder, sent }
}

/** A sender whose session is in the log. */
const ready = () => {
  const sender = alone()
  sender.table.admit(1, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1) })
  return sender
}

it("a sender has no deadline while idle, and resets its backoff after a slow leader", () => {
  const { forwarder, sent } = ready()
  const target = { id: "n1", term: 1 }
  push(forwarder, Uint8Array.of(1), () => {})
  for (const [now, deadline] of [[0, 20], [20, 60], [60, 140]] as const) {
    forwarder.flush(now, target)
    assert.strictEqual(forwarder.deadline, deadline)
  }
  const last = sent.at(-1)
  const round = last?._tag === "Commands" ? last.round : assert.fail("nothing was sent")
  forwarder.onResponse("n1", 100, { _tag: "Taken", session: 1, round, next: 2 })
  assert.strictEqual(forwarder.deadline, Number.POSITIVE_INFINITY)

  const command = push(forwarder, Uint8Array.of(2), () => {})
  forwarder.flush(100, target)
  assert.strictEqual(forwarder.deadline, 120)
  command.receiver = undefined
  forwarder.applied(1, 1, Exit.succeed(1))
  forwarder.flush(120, target)
  assert.strictEqual(forwarder.deadline, Number.POSITIVE_INFINITY)

  push(forwarder, Uint8Array.of(3), () => {})
  forwarder.flush(500, target)
  assert.strictEqual(forwarder.deadline, 520)
})

it("a sender does not retain cancelled commands, even if none is applied", () => {
  const { forwarder, sent } = ready()
  const target = { id: "n1", term: 1 }
  const sendAndCancel = (): void => {
    const command = push(forwarder, Uint8Array.of(1), () => {})
    forwarder.flush(0, target)
    const message = sent.pop()
    if (message?._tag !== "Commands") return assert.fail("nothing was sent")
    forwarder.onResponse("n1", 0, { _tag: "Taken", session: 1, round: message.round, next: message.last + 1 })
    command.receiver = undefined
    forwarder.flush(0, target)
  }
  sendAndCancel()
  collectGarbage()
  const before = process.memoryUsage().heapUsed
  for (let count = 0; count < 4000; count++) sendAndCancel()
  collectGarbage()
  assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)

  // The leader has all of them. A new leader may have lost them, so their sequence numbers are cancelled there.
  push(forwarder, Uint8Array.of(1), () => {})
  forwarder.flush(0, target)
  assert.deepInclude(sent.pop(), { first: 4002, last: 4002 })
  forwarder.flush(0, { id: "n2", term: 2 })
  const again = sent.pop()
  assert.deepInclude(again, { first: 1, last: 4002 })
  assert.lengthOf(again?._tag === "Commands" ? again.ends : [], 2)
})

it("a sender whose session has expired opens a new one, and fails the commands with unknown outcomes", () => {
  const { table, forwarder, sent } = alone()
  const outcomes: Array<string> = []
  const add = (name: string) =>
    push(forwarder, new TextEncoder().encode(name), (exit) => outcomes.push(`${name} ${Exit.isSuccess(exit)}`))
  const target = { id: "n1", term: 1 }
  add("a")
  for (const index of [1, 2]) {
    forwarder.flush(0, target)
    assert.deepStrictEqual(sent.pop(), { _tag: "Open", key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, index) })
    table.admit(index, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, index) })
    forwarder.flush(0, target)
    const message = sent.pop()
    assert.deepInclude(message, { _tag: "Commands", session: index, first: 1 })
    if (index === 2) break
    add("b")
    table.restore(undefined)
    forwarder.release()
    assert.deepStrictEqual(outcomes, ["a false"])
  }
})

describe("a sender", () => {
  const target = { id: "n1", term: 1 }

  it("requests its session with backoff until the log has it", () => {
    const { table, numbers, forwarder } = alone()
    push(forwarder, Uint8Array.of(1), () => {})
    for (const now of [0, 19, 20, 59]) forwarder.flush(now, target)
    assert.deepStrictEqual(numbers(), ["Open", "Open"])
    forwarder.flush(60, target)
    assert.deepStrictEqual(numbers(), ["Open"])
    table.admit(1, { key: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1) })
    forwarder.flush(61, target)
    assert.deepStrictEqual(numbers(), [[1, 1]])
  })

  it("splits its commands across messages, and sends a large one alone", () => {
    const { numbers, forwarder } = ready()
    for (const size of [10, 10, 30, 100, 1]) push(forwarder, new Uint8Array(size), () => {})
    forwarder.flush(0, target)
    assert.deepStrictEqual(numbers(), [[1, 2], [3, 3], [4, 4], [5, 5]])
  })

  it("gives each caller the reply to its own command, exactly once", () => {
    const { table, forwarder } = ready()
    const outcomes: Array<unknown> = []
    push(forwarder, Uint8Array.of(1), (exit, index) => outcomes.push([exit, index]))
    forwarder.flush(0, target)
    forwarder.applied(7, 1, Exit.succeed("of another session"), 2)
    table.admit(3, { numbered: { session: 1, number: 1 }, command: Uint8Array.of(1) })
    forwarder.applied(1, 1, Exit.succeed("its own"), 3)
    forwarder.release()
    assert.deepStrictEqual(outcomes, [[Exit.succeed("its own"), 3]])
  })

  it("does not mark a command as sent if sending failed", () => {
    const { forwarder, network } = ready()
    const command = push(forwarder, Uint8Array.of(1), () => {})
    for (const isUp of [false, true]) {
      network.isUp = isUp
      forwarder.flush(0, target)
      assert.strictEqual(command.isSent, isUp)
    }
  })

  it("immediately sends what it could not send before", () => {
    const { network, numbers, forwarder } = ready()
    push(forwarder, Uint8Array.of(1), () => {})
    network.isUp = false
    forwarder.flush(0, target)
    network.isUp = true
    forwarder.flush(1, target)
    assert.deepStrictEqual(numbers(), [[1, 1]])
  })

  it("tracks whether the leader has acknowledged all its commands", () => {
    const { forwarder, sent } = ready()
    assert.isTrue(forwarder.isAcknowledgedIn(1))
    push(forwarder, Uint8Array.of(1), () => {})
    forwarder.flush(0, target)
    assert.isFalse(forwarder.isAcknowledgedIn(1))
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    forwarder.onResponse("n1", 0, { _tag: "Taken", session: 1, round, next: 2 })
    assert.deepStrictEqual([1, 2].map((term) => forwarder.isAcknowledgedIn(term)), [true, false])
    push(forwarder, Uint8Array.of(2), () => {})
    assert.isFalse(forwarder.isAcknowledgedIn(1))
  })

  it("sets a deadline while it must wait, and none once no caller is waiting", () => {
    const { network, forwarder, sent } = ready()
    const command = push(forwarder, Uint8Array.of(1), () => {})
    network.isUp = false
    forwarder.flush(0, target)
    assert.strictEqual(forwarder.deadline, 20)
    network.isUp = true
    forwarder.flush(1, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    forwarder.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 50 })
    command.receiver = undefined
    forwarder.flush(10, target)
    assert.strictEqual(forwarder.deadline, Number.POSITIVE_INFINITY)
  })

  it("retransmits a lost command on time, however many follow it", () => {
    const { numbers, forwarder } = ready()
    for (const now of [0, 10, 19, 20]) {
      push(forwarder, Uint8Array.of(1), () => {})
      forwarder.flush(now, target)
    }
    assert.deepStrictEqual(numbers().slice(0, 4), [[1, 1], [2, 2], [3, 3], [1, 4]])
  })

  it("retransmits unacknowledged commands, even if earlier ones were acknowledged", () => {
    const { numbers, forwarder, sent } = ready()
    for (let count = 0; count < 2; count++) push(forwarder, new Uint8Array(30), () => {})
    forwarder.flush(0, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    forwarder.onResponse("n1", 5, { _tag: "Taken", session: 1, round, next: 2 })
    assert.strictEqual(forwarder.deadline, 25)
    forwarder.flush(25, target)
    assert.deepStrictEqual(numbers().slice(0, 2), [[1, 1], [2, 2]])
  })

  it("waits for the delay that a busy leader requests", () => {
    const { numbers, forwarder, sent } = ready()
    push(forwarder, Uint8Array.of(1), () => {})
    forwarder.flush(0, target)
    const round = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    forwarder.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 50 })
    assert.strictEqual(forwarder.deadline, 50)
    for (const now of [10, 49, 50]) forwarder.flush(now, target)
    assert.deepStrictEqual(numbers(), [[1, 1], [1, 1]])
    assert.strictEqual(forwarder.deadline, 70)
  })

  it("delays a resend only if the leader requests a number that was applied before the transmission", () => {
    const { numbers, forwarder, sent, table } = ready()
    for (const byte of [1, 2]) push(forwarder, Uint8Array.of(byte), () => {})
    forwarder.flush(0, target)
    table.admit(2, { numbered: { session: 1, number: 1 }, command: Uint8Array.of(1) })
    forwarder.release()
    const first = sent[0]?._tag === "Commands" ? sent[0].round : assert.fail("nothing was sent")
    const resendAfter = (round: number) => {
      forwarder.onResponse("n1", 0, { _tag: "Wanted", session: 1, round, next: 1, pause: 0 })
      forwarder.flush(0, target)
      return numbers()
    }
    // The entry of the first command has overtaken this response.
    assert.deepStrictEqual(resendAfter(first), [[1, 2], [2, 2]])
    assert.deepStrictEqual([resendAfter(first + 1), forwarder.deadline], [[], 20])
    forwarder.flush(20, target)
    assert.deepStrictEqual(numbers(), [[2, 2]])
  })

  it("switches to a new leader immediately, without the previous leader's backoff", () => {
    const { numbers, forwarder, sent } = ready()
    push(forwarder, Uint8Array.of(1), () => {})
    for (const now of [0, 20, 60]) forwarder.flush(now, target)
    const last = sent.at(-1)
    const round = last?._tag === "Commands" ? last.round : assert.fail("nothing was sent")
    forwarder.onResponse("n1", 61, { _tag: "Wanted", session: 1, round, next: 1, pause: 5000 })
    forwarder.flush(62, target)
    assert.deepStrictEqual(numbers(), [[1, 1], [1, 1], [1, 1]])

    forwarder.flush(63, { id: "n2", term: 2 })
    assert.deepStrictEqual([numbers(), forwarder.deadline], [[[1, 1]], 83])
  })

  it("accepts acknowledgements only from the leader of the current term", () => {
    const { numbers, forwarder, sent } = ready()
    push(forwarder, Uint8Array.of(1), () => {})
    const roundIn = (term: number, id = "n1") => {
      forwarder.flush(0, { id, term })
      const message = sent.at(-1)
      return message?._tag === "Commands" ? message.round : assert.fail("nothing was sent")
    }
    const [first, , third] = [roundIn(1), roundIn(2, "n2"), roundIn(3)]
    const taken = { _tag: "Taken", session: 1, next: 2 } as const
    forwarder.onResponse("n1", 0, { ...taken, round: first })
    forwarder.onResponse("n2", 0, { ...taken, round: third })
    forwarder.onResponse("n1", 0, { ...taken, session: 2, round: third })
    assert.strictEqual(forwarder.deadline, 20)
    forwarder.onResponse("n1", 0, { ...taken, round: third })
    assert.strictEqual(forwarder.deadline, Number.POSITIVE_INFINITY)
    assert.lengthOf(numbers(), 3)
  })
})
