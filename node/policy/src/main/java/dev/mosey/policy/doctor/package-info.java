/**
 * Diagnoses a cluster from the facts that its nodes report, for {@code mosctl doctor}. Start with
 * {@link dev.mosey.policy.doctor.Diagnosis}.
 */
package dev.mosey.policy.doctor;
