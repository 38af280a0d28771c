/**
 * Decides when a workstation may run guests without disturbing its owner. Start at {@code
 * GuestAdmission}.
 */
package dev.mosey.policy.owner;
