/** The ways in which a command's outcome depends on the release that the log follows. A replay must keep them. */
import { firstIn } from "../../capabilities/serviceCapabilities.ts"
import { findingsFor } from "../../state/normalize/ruleCapabilities.ts"
import type { Findings, Rule } from "../../state/normalize/stateRule.ts"
import * as HandlerResult from "../definition/handlerResult.ts"
import { type HostedServices, isSingle } from "../definition/multiService.ts"

export interface CommandRules {
  readonly rule: Rule
  readonly findings: Findings
  /** Below feature level 2, a successful `Result` fails its command, as it does on 0.5.0. */
  readonly outcomeOf: (returned: unknown) => unknown
  /** Only a single service checks an unchanged state, which can fail for `undefined` or NaN. */
  readonly needsCheck: (before: unknown, after: unknown) => boolean
}

/** With `recordsFirst`, the first service's capability marks the entry at which feature level 2 starts. */
export const make =
  (services: HostedServices, recordsFirst: boolean) => (rule: Rule, agreed: ReadonlyArray<string>): CommandRules => ({
    rule,
    findings: findingsFor(agreed),
    outcomeOf: recordsFirst && firstIn(agreed) === undefined ? (returned) => returned : HandlerResult.unwrap,
    needsCheck: isSingle(services) ? () => true : (before, after) => !Object.is(before, after)
  })
