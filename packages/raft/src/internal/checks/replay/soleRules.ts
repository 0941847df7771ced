/** The reducer's rules for a sole member that has replayed its log. It has only its receipts to compare with. */
import { serviceOfInitial } from "../../machine/replayTrace.ts"
import * as Handlers from "./editedHandlers.ts"
import type { Difference } from "./receipts/receiptFindings.ts"
import * as Advice from "./replayAdvice.ts"
import type { Draft } from "./replayDraft.ts"
import { accepts } from "./replayState.ts"
import { isTrusted } from "./saveRules.ts"

/**
 * Returns why the node must stop, if acknowledged commands have been replayed on another initial state. Their receipts
 * show only what each has changed. A checkpoint that has replaced the state has also cleared the call.
 */
const initialRefusalOf = (
  { facts: { receipts }, state }: Draft,
  matching: ReadonlyArray<string>
): string | undefined => {
  const { handlers, setup: { lastAtStart } } = state
  for (const [name, index] of handlers.unverified) {
    const id = serviceOfInitial(name)
    if (id === undefined || matching.includes(id) || index > lastAtStart || accepts(state, index)) continue
    if (receipts?.unchecked.includes(id) === false) return Advice.otherInitial(id, lastAtStart)
  }
  return undefined
}

/** Returns why the node must stop, if the replay has changed an acknowledged result outside the `matching` services. */
export const refusalOf = (draft: Draft, matching: ReadonlyArray<string> = []): string | undefined => {
  const { facts: { receipts }, state: { handlers, isRollback, record, setup } } = draft
  const difference = receipts?.differences.find(({ services, verdict }) =>
    verdict === "Block" && services.some((id) => !matching.includes(id))
  )
  if (difference === undefined) return initialRefusalOf(draft, matching)
  // Such a checkpoint would have overruled the replay, if this version could load it.
  const isSaved = record.baselines.some(({ checkpoint, index }) =>
    checkpoint !== undefined && index >= difference.index
  )
  const edited = Handlers.within(difference.services, Handlers.unverified(handlers))
  const result = Advice.changesResult(difference)
  // A handler is also unverified if it is only suspected.
  const hasNewSource = edited.some((name) => record.handlers[name] !== setup.checksums[name])
  if (!hasNewSource && !isSaved && !isRollback) return `${result}. ${Advice.unedited(setup.lastAtStart)}`
  const remedy = isSaved || isRollback ? Advice.rollForward : Advice.stopCleanly
  return [result, remedy, Advice.acceptWith(setup.lastAtStart), Advice.causeOf(edited)].join(". ")
}

/** The node serves the new results, so it must keep them at its next start. */
const adopt = (draft: Draft, differences: ReadonlyArray<Difference>): void => {
  for (const difference of differences) {
    const message = Advice.changesResult(difference)
    if (difference.verdict === "Accept") draft.log("Warn", `${message}. RAFT_ACCEPT_REPLAY accepts that`)
    else draft.alarm(difference.services, `${message}. ${Advice.unsealed}`)
  }
  draft.act({ _tag: "DiscardReceipts" })
  draft.set({ isUnsaved: true })
}

/** Reports the edited handlers that have applied an old entry which neither a hash nor a receipt covers. */
const trustHandlers = (draft: Draft): void => {
  const { facts: { receipts }, state, state: { handlers, setup: { lastAtStart } } } = draft
  const since = Handlers.since(handlers)
  if (since === Number.POSITIVE_INFINITY) return
  if (since > lastAtStart || accepts(state, since)) return draft.trust()
  const unverified = Handlers.unverified(handlers)
  const unchecked = receipts === undefined ? unverified : Handlers.within(receipts.unchecked, unverified)
  draft.trust(unverified)
  if (unchecked.length === 0) return
  const message = `${Advice.unchecked(unchecked, since)}. \`effect-raft alarms clear\` clears this alarm`
  draft.alarm(unchecked.map(Advice.nameOf), message)
}

/** A replay that leaves nothing to verify gets no verdict, so the alarm of a refused version ends here. */
export const onCaughtUp = (draft: Draft): void => {
  const { handlers } = draft.state
  // An initial state may change freely if no command of the past has run on it.
  const unverified = Handlers.unverified(handlers)
  draft.trust(handlers.edited.filter((name) => serviceOfInitial(name) !== undefined && !unverified.includes(name)))
  if (draft.facts.isAlone && isTrusted(draft)) draft.act({ _tag: "ResolveBlockAlarm" })
}

export const onUnverifiedAlone = (draft: Draft): void => {
  const refusal = refusalOf(draft)
  if (refusal !== undefined) return draft.block(refusal)
  draft.act({ _tag: "ResolveBlockAlarm" })
  const { differences = [] } = draft.facts.receipts ?? {}
  if (differences.length > 0) adopt(draft, differences)
  trustHandlers(draft)
  if (draft.state.migrated !== undefined) draft.set({ migrated: undefined, isUnsaved: true })
  if (draft.state.isUnsaved) draft.start({ _tag: "Save" })
}
