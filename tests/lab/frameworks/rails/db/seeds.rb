Note.create!(text: "sample", state: "seeded")
