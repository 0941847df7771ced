/** A stub of the command router, for tests of `SessionStateMachine`. */
export const noForwarding = {
  applied: () => {},
  discardReplies: () => {},
  restored: () => {},
  setDue: () => {},
  timeAdvanced: () => {}
}
