/** Mutants of a sole node's receipts, and of the other rules that keep its acknowledged results. */
import type { Row } from "./Mutant.ts"

const killed = "packages/raft/test/internal/checks/replay/receipts/receipts.search.test.ts"
const reshaped = "packages/raft/test/internal/checks/replay/soleRules.search.test.ts"

export const receipts: ReadonlyArray<Row> = [
  {
    name: "killed-node-serves-another-result",
    file: "raft/receiptVerdicts.ts",
    find: "replayed.stateForm === stored.stateForm || ",
    replace: "",
    removes: "stops a sole node whose replay changes an acknowledged result",
    test: killed
  },
  {
    name: "harmless-edit-stops-a-killed-node",
    file: "raft/receiptVerdicts.ts",
    find: "replayed.change === stored.change",
    replace: "replayed.change === stored.change && replayed.source === stored.source",
    removes: "starts a killed sole node after an edit that keeps its results",
    test: killed
  },
  {
    name: "rollback-changes-a-reply",
    file: "raft/receiptVerdicts.ts",
    find: "isComparable && replayed.reply !== stored.reply",
    replace: "false",
    removes: "compares the replies across a migration",
    test: reshaped
  },
  {
    name: "rollback-changes-a-command-without-a-reply",
    file: "raft/receiptVerdicts.ts",
    find: "replayed.source === stored.source ? \"Unchecked\" : \"Different\"",
    replace: "\"Unchecked\"",
    removes: "stops for an edited command without a reply, across a migration",
    test: reshaped
  },
  {
    name: "clock-before-the-seal-stops-a-node",
    file: "raft/receiptVerdicts.ts",
    find: "isSealed || isEdited",
    replace: "true",
    removes: "only raises an alarm for an unedited handler before the seal",
    test: killed
  },
  {
    name: "due-has-no-receipts",
    file: "raft/resultReporter.ts",
    find: "if (this.#timedSlots.length > 0) this",
    replace: "if (this.#timedSlots.length < 0) this",
    removes: "checks the results of `onDue` on a sole node",
    test: killed
  },
  {
    name: "changed-result-is-read-before-the-verdict",
    file: "raft/replayCheck.ts",
    find: "this.trace.unverified.size > 0 || this.awaitsOwnVerdict",
    replace: "this.trace.unverified.size > 0 || this.state.isUnsaved",
    removes: "holds reads once a result differs from its receipt",
    test: killed
  },
  {
    name: "receipt-overrules-a-checkpoint",
    file: "raft/baselineRules.ts",
    find: "draft.act({ _tag: \"StateReplaced\", overruled: differing })",
    replace: "",
    removes: "forgets the differences before a checkpoint that it has loaded",
    test: reshaped
  },
  {
    name: "baseline-hides-another-services-difference",
    file: "raft/baselineRules.ts",
    find: "services: matching }",
    replace: "services: Object.keys(replayed) }",
    removes: "forgets the differences only of the services that match a baseline",
    test: reshaped
  },
  {
    name: "migrated-state-is-served-unsaved",
    file: "raft/migrationRules.ts",
    find: "isUnsaved: hasMigrated && isAlone",
    replace: "isUnsaved: false",
    removes: "saves a sole node's migrated state before it serves",
    test: reshaped
  },
  {
    name: "erase-keeps-the-receipts",
    file: "raft/receipts.ts",
    find: "try: () => ring.clear()",
    replace: "try: () => ring",
    removes: "clears the receipts in an erasure",
    test: "test/operations/receipts.system.test.ts"
  },
  {
    name: "edited-check-is-no-edit",
    file: "raft/replayTrace.ts",
    find: "this.onCommand(this.checks.get(id) ?? id, index)",
    replace: "",
    removes: "treats an edited check of the state schema as an edited handler",
    test: reshaped
  }
]
