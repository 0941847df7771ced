/** The wording of alarms in `explain`. */

/** Describes an alarm. A `state` alarm is marked, because its message alone reads like a current condition. */
export const describe = ({ kind, message }: { readonly kind: string; readonly message: string }): string =>
  kind === "state" ? `${message} (uncleared alarm, which can remain after a repair)` : message
