/**
 * Collects the facts for {@code mosctl doctor} from all nodes. Start with {@link
 * dev.mosey.node.gateway.doctor.DoctorApi}.
 */
package dev.mosey.node.gateway.doctor;
