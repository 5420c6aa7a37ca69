//! Runs the shell text that the engine puts around a component's actions.

use windlass_engine::members::shell;
use windlass_model::release::Command;

#[test]
fn only_not_yet_defers_an_action_of_a_rollback() {
    for (body, status, is_deferred) in [
        ("true", 0, false),
        ("false\ntrue", 1, false),
        ("exit 75", 75, false),
        ("touch $WINDLASS_WAIT; exit 3", 3, false),
        ("touch $WINDLASS_WAIT; exit 75", 0, true),
        (
            "trap true EXIT; touch $WINDLASS_WAIT; (exit 75); true",
            0,
            true,
        ),
    ] {
        let root = tempfile::tempdir().unwrap();
        let action = Command {
            component: "app".parse().unwrap(),
            label: "undo".to_owned(),
            run: body.into(),
            timeout: 1,
        };
        let ended = std::process::Command::new("sh")
            .args(["-euc", &shell::undo_or_later(&action).run.to_string()])
            .env("WINDLASS_ROOT", root.path())
            .env("WINDLASS_WAIT", root.path().join("wait"))
            .status();
        assert_eq!(ended.unwrap().code(), Some(status), "{body}");
        let mark = root.path().join("components/app/due-apply");
        assert_eq!(mark.exists(), is_deferred, "{body}");
    }
}
