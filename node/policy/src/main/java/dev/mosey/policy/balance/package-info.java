/**
 * Decides which tasks migrate to which nodes, and explains why the others stay. Placement and
 * migration share one interface, so that they use the same cost model. All code is pure. Start at
 * {@code BalancePolicy} and {@code BalanceRound}.
 */
package dev.mosey.policy.balance;
