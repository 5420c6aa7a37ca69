use super::count;
use crate::traffic::{
    CountGaps, EdgeCount, RequestRoute, RequestSums, SiteTraffic, is_return, next_page,
};

#[test]
fn a_route_with_anything_but_plain_characters_is_other() {
    let long = format!("/{}", "a".repeat(200));
    for (method, path) in [
        ("GET", "/<b>"),
        ("GET", "/a?b"),
        ("GET", "/\u{1b}"),
        ("GET", "/a;"),
        ("GET", "a"),
        ("get", "/"),
        ("", "/"),
        ("GET", &long),
    ] {
        assert!(
            RequestRoute::new(method, path).is_other(),
            "{method} {path}"
        );
    }
    assert_eq!(RequestRoute::new("GET", "/a.b/*").as_str(), "GET /a.b/*");
}

#[test]
fn cut_output_is_refused_and_a_damaged_row_is_skipped() {
    let row = "row 1 shop - GET / 1 1 0 0 9 1,0,0,0,0,0,0,0,0,0,0 7 1 0\n";
    for cut in ["", row, "end 17", "end\n"] {
        assert_eq!(EdgeCount::parse(cut), None, "{cut}");
    }
    let damaged = [
        ("row 1", "row 0"),
        (" 9 ", " -9 "),
        ("1,0,", "1,"),
        ("shop", "<b>"),
        (" 7 1 0", ""),
    ];
    let output = damaged.map(|(from, to)| row.replace(from, to)).concat() + row + "end 170\n";
    assert_eq!(EdgeCount::parse(&output).unwrap().rows.len(), 1);
}

/// The gaps after one count for each minute, in which the counter gives this reason unless it is `-`.
fn gaps_after(minutes: &str) -> CountGaps {
    let mut gaps = CountGaps::default();
    for (minute, why) in (0..).zip(minutes.split(' ')) {
        let count = EdgeCount::parse(&format!("missing {why}\nend 0\n")).unwrap();
        let period = minute * 60..minute * 60 + 60;
        gaps.add(&"vps1".parse().unwrap(), &count.missing, &period);
    }
    gaps
}

#[test]
fn losses_close_to_each_other_are_one_gap_until_its_counts_are_gone() {
    let mut gaps = gaps_after("overload - overload - - - overload not-logged");
    let periods =
        |gaps: &CountGaps, period| Vec::from_iter(gaps.within(period).map(|it| it.period));
    assert_eq!(periods(&gaps, 0..999), [0..180, 360..420, 420..480]);
    assert_eq!(periods(&gaps, 100..400), [100..180, 360..400]);
    assert!(periods(&gaps, 180..360).is_empty());
    gaps.prune(30 * 86_400 + 3600 + 180);
    assert_eq!(periods(&gaps, 0..999), [360..420, 420..480]);
}

#[test]
fn only_a_long_gap_that_still_grows_is_lasting() {
    for (minutes, now, wanted) in [
        ("rate-limit - rate-limit - rate-limit", 300, 1),
        ("own-log own-log own-log own-log own-log", 420, 1),
        ("own-log own-log own-log own-log own-log", 421, 0),
        ("- not-logged not-logged not-logged not-logged", 300, 0),
        ("expired expired expired expired expired", 300, 0),
    ] {
        let lasting = gaps_after(minutes).lasting(300, now).count();
        assert_eq!(lasting, wanted, "{minutes} at {now}");
    }
}

#[test]
fn many_routes_join_their_family_and_then_other() {
    let mut traffic = SiteTraffic::default();
    let slugs = (0..500).map(|it| format!("1 - GET /posts/s{it} 1 0, 1 - GET /p{it} 1 0"));
    let rows = Vec::from_iter(slugs).join(", ") + ", 1 - POST /pay 0 1, 1 - GET / 900 0";
    for row in count(&rows, 0).rows {
        traffic.add_route(&row.route, &row.sums);
    }
    traffic.bound(4);
    let routes = traffic
        .routes()
        .map(|(route, own)| format!("{route} {}", own.sums.requests));
    let wanted = [
        "GET / 900",
        "GET /p0 1",
        "GET /posts/* 500",
        "POST /pay 1",
        "other 499",
    ];
    assert_eq!(Vec::from_iter(routes), wanted);
}

#[test]
fn a_percentile_is_the_bound_of_its_bucket() {
    let sums = RequestSums {
        requests: 100,
        durations: [50, 0, 0, 44, 1, 0, 0, 0, 0, 0, 5],
        ..RequestSums::default()
    };
    let bounds = [50, 51, 95, 96].map(|percent| sums.millis_within(percent));
    assert_eq!(bounds, [Some(10), Some(100), Some(250), None]);
}

#[test]
fn a_page_has_periods_that_fit_the_slots_which_are_still_kept() {
    let now = 1_800_000_000;
    let times = |from: i64, marks: &[i64]| {
        let marks = Vec::from_iter(marks.iter().map(|mark| now + mark));
        let page = next_page(now + from, now + 30, now + 30, &marks);
        Vec::from_iter(
            page.into_iter()
                .flat_map(|it| it.times)
                .map(|time| time - now),
        )
    };
    assert_eq!(times(-30, &[-40, 0, 20, 30]), [-30, 0, 20, 30]);
    assert_eq!(times(-590, &[]), [-590, -540, -480, -420, -360, -300, -240]);
    assert_eq!(times(-86_400, &[])[..2], [-86_400, -85_800]);
    assert_eq!(times(-604_790, &[]), [-604_790, -601_200]);
    assert!(times(30, &[]).is_empty());
}

#[test]
fn only_a_version_that_was_not_undone_is_returned_to() {
    for (earlier, new, wanted) in [
        ("", 'a', false),
        ("a", 'a', false),
        ("ab", 'a', true),
        ("abc", 'a', true),
        ("ab", 'c', false),
        ("aba", 'b', false),
        ("abac", 'a', true),
    ] {
        assert_eq!(
            is_return(&Vec::from_iter(earlier.chars()), &new),
            wanted,
            "{earlier} {new}"
        );
    }
}
