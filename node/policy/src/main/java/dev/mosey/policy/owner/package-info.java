/** Decides when a workstation may run guests without disturbing its owner. */
package dev.mosey.policy.owner;
