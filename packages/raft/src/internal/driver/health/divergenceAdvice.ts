/** The advice for operators that is logged with a state divergence. */

export const advice = "Run the same version on all nodes, and make sure that handlers are deterministic. " +
  "A node that still diverges after a restart needs an empty disk"

export const tieAdvice = "Run the same version on all nodes, and make sure that handlers are deterministic. " +
  "Then transfer leadership to an up-to-date voter whose state is correct, " +
  "replace each member that has a wrong state with a node that has a new ID, and clear the alarm"

export const repairAdvice = "A member that differs from the majority rebuilds its state by itself"
