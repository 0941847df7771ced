/** All members run the same version of `onDue`, and read stored times as the same kind. */
import type { Row } from "./Mutant.ts"

export const timeEdits: ReadonlyArray<Row> = [
  {
    name: "due-version-is-logged-below-level-3",
    file: "raft/timeCapabilities.ts",
    find: "(hasLevel3 || version === 1) && ",
    replace: "",
    removes: "keeps later versions of `onDue` out of the log until finalization",
    test: "packages/raft/test/internal/capabilities/timeCapabilities.test.ts"
  },
  {
    name: "due-version-runs-before-all-have-it",
    file: "raft/timeCapabilities.ts",
    find: " && offered.includes(versionCapability(id, version))",
    replace: "",
    removes: "runs a version of `onDue` only once all members have it",
    test: "packages/raft/test/internal/capabilities/timeCapabilities.test.ts"
  },
  {
    name: "missing-due-version-is-ignored",
    file: "raft/serviceList.ts",
    find: "this.#times.missingVersion(agreed)",
    replace: "undefined",
    removes: "stops a node that lacks the logged version of `onDue`",
    test: "packages/raft/test/internal/service/machine/dueHandlers.versions.search.test.ts"
  },
  {
    name: "checkpoint-omits-the-last-ticks",
    file: "raft/replayCheck.ts",
    find: "this.isAlone && Handlers.hasDue(this.state.setup)",
    replace: "false",
    removes: "lets an idle sole node roll `onDue` back",
    test: "packages/raft/test/internal/service/machine/dueHandlers.versions.search.test.ts"
  },
  {
    name: "kind-of-time-switches-silently",
    file: "raft/serviceList.ts",
    find: " ?? this.#times.conflict(agreed)",
    replace: "",
    removes: "stops a node that would misread stored times",
    test: "packages/raft/test/internal/service/machine/dateConversion.search.test.ts"
  },
  {
    name: "early-data-is-read-as-dates",
    file: "raft/sessionStateMachine.ts",
    find: "startsBelowLevel3 && sessionTable.date === undefined",
    replace: "false",
    removes: "refuses dates for data from below feature level 3",
    test: "packages/raft/test/internal/service/machine/dateConversion.search.test.ts"
  },
  {
    name: "refused-version-finalizes",
    file: "raft/Finalization.ts",
    find: "state.applied < state.role.since",
    replace: "false",
    removes: "keeps the feature level until the leader has applied its log",
    test: "packages/raft/test/internal/service/machine/dateConversion.search.test.ts"
  },
  {
    name: "stored-times-are-not-converted",
    file: "raft/dateConversion.ts",
    find: "time + offset",
    replace: "time",
    removes: "converts stored cluster times to dates",
    test: "packages/raft/test/internal/service/machine/dateConversion.search.test.ts"
  },
  {
    name: "absent-member-keeps-the-due-version",
    file: "raft/timeCapabilities.ts",
    find: "advertised?.byAllMet ?? common",
    replace: "common",
    removes: "rolls `onDue` back while a member is down",
    test: "packages/raft/test/internal/capabilities/timeCapabilities.test.ts"
  },
  {
    name: "due-is-enabled-without-a-member",
    file: "raft/timeCapabilities.ts",
    find: "logged === undefined ? common : ",
    replace: "",
    removes: "enables the first version of `onDue` only once all members have it",
    test: "packages/raft/test/internal/capabilities/timeCapabilities.test.ts"
  },
  {
    name: "dates-end-before-the-rollback-does",
    file: "raft/timeCapabilities.ts",
    find: " && advertised?.byNoPeer(dates) === true",
    replace: "",
    removes: "keeps the record of dates while a member may use them",
    test: "packages/raft/test/internal/capabilities/timeCapabilities.test.ts"
  },
  {
    name: "new-due-version-keeps-the-old-deadline",
    file: "raft/dueHandlers.ts",
    find: "functions !== this.selected?.functions",
    replace: "false",
    removes: "recomputes a pending deadline when the version of `due` changes",
    test: "packages/raft/test/internal/service/machine/datedServices.test.ts"
  },
  {
    name: "deleted-due-has-no-remedy",
    file: "raft/serviceList.ts",
    find: "this.#times.remedyFor(missing)",
    replace: "this.#times.remedyFor([])",
    removes: "says how to switch off a `due` that cannot be removed",
    test: "test/deploys/advice.search.test.ts"
  },
  {
    name: "advice-omits-previous",
    file: "raft/DeployAdvice.ts",
    find: ", and keep ${asPrevious(commands)}",
    replace: "",
    removes: "names `previous` together with a new `version`",
    test: "test/deploys/advice.search.test.ts"
  }
]
