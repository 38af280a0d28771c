package dev.mosey.node.gateway.submit;

import static dev.mosey.policy.right.Permission.AUTHENTICATED;

import dev.mosey.node.admission.Submissions;
import dev.mosey.node.handover.service.Transfers;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.route.Transfer;

/** Serves the route that submits a job. */
public final class SubmitApi {
  private SubmitApi() {}

  public static void register(Api api, Submissions submissions) {
    api.add(
        Route.post("jobs", AUTHENTICATED, (request, _) -> submissions.submit(request))
            .query("home", "dry_run", Transfers.PARAMETER)
            .request(Schema.published("submit"))
            .response(
                Schema.anyOf(
                    Schema.published("submitted"),
                    Schema.anyOf(Schema.published("dry-run"), Schema.published("transfer"))))
            .accessRule(AccessRule.SUBMIT)
            .transfer(Transfer.LARGE_SUBMIT));
  }
}
