/** A typed handler cannot make members differ. */
import type { Row } from "./Mutant.ts"

export const seal: ReadonlyArray<Row> = [
  {
    name: "batch-has-one-date",
    file: "raft/commandRunner.ts",
    find: "entryClock.moveTo(now)",
    replace: "",
    removes: "gives a handler the date of its own entry",
    test: "packages/raft/test/internal/service/seal/entryClock.test.ts"
  },
  {
    name: "leader-logs-no-date-for-the-seal",
    file: "raft/clusterDate.ts",
    find: " || this.isEnabled || needsDate?.() === true",
    replace: "",
    removes: "logs a date for handlers that read the clock",
    test: "packages/raft/test/internal/service/seal/entryClock.test.ts"
  },
  {
    name: "seal-precedes-finalization",
    file: "raft/leaderEntries.ts",
    find: " && !isSeal(capability)",
    replace: "",
    removes: "changes an existing cluster only when it is finalized",
    test: "packages/raft/test/internal/service/seal/entryClock.test.ts"
  },
  {
    name: "committed-draw-is-not-checked",
    file: "raft/commandRunner.ts",
    find: "this.options.trials.confirm(route, textOf(offset), position, now, batch.clock)",
    replace: "",
    removes: "fails a committed command that stores a random value",
    test: "packages/raft/test/internal/service/seal/draws.test.ts"
  },
  {
    name: "clock-stays-replaced",
    file: "raft/builtIns.ts",
    find: "Real.now = realNow\n",
    replace: "\n",
    removes: "restores the globals after a batch",
    test: "packages/raft/test/internal/service/seal/entryClock.test.ts"
  },
  {
    name: "new-state-is-not-frozen",
    file: "raft/slot.ts",
    find: "this.#freezer?.freeze(state, this.state)",
    replace: "",
    removes: "freezes each new state",
    test: "packages/raft/test/internal/service/seal/freezer.test.ts"
  },
  {
    name: "restored-state-is-not-frozen",
    file: "raft/slot.ts",
    find: "this.#freezer = undefined\n    this.readSets.reset()\n    this.set(state)",
    replace: "this.readSets.reset()\n    this.state = state",
    removes: "freezes a restored state",
    test: "packages/raft/test/internal/service/seal/freezer.test.ts"
  },
  {
    name: "invalid-state-is-stored",
    file: "raft/commandRunner.ts",
    find: "isStrict || slot.isSealed",
    replace: "isStrict",
    removes: "fails a command whose state fails a check",
    test: "packages/raft/test/internal/service/seal/freezer.test.ts"
  },
  {
    name: "trial-uses-a-mutable-state",
    file: "raft/copies.ts",
    find: "watched(bytes.slice(), ",
    replace: "watched(bytes, ",
    removes: "keeps a trial from changing its member's state",
    test: "packages/raft/test/internal/service/seal/trials.test.ts"
  },
  {
    name: "changed-loan-is-admitted",
    file: "raft/repetition.ts",
    find: "if (changedPart !== undefined) throw Refusals.changesInPlace(label, changedPart)",
    replace: "",
    removes: "refuses a command whose write a frozen state would drop",
    test: "packages/raft/test/internal/service/seal/loan.test.ts"
  },
  {
    name: "remote-command-is-not-tried",
    file: "raft/commandHandler.ts",
    find: "target.part === undefined ? admission.refusalOf(text) : undefined",
    replace: "undefined as TypeError | undefined",
    removes: "tries the commands of remote clients",
    test: "packages/raft/test/internal/service/seal/trials.test.ts"
  },
  {
    name: "trial-ignores-the-reply",
    file: "raft/repetition.ts",
    find: " && delta(one?.reply, other?.reply) === 0",
    replace: "",
    removes: "refuses a command whose reply is random",
    test: "packages/raft/test/internal/service/seal/trials.test.ts"
  }
]
